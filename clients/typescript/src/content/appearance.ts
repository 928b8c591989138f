// The dimensions and previews of a message's files. They are in an extension.
import { CatbirdError } from '../base/errors.js'
import { MAX_PICTURE_BYTES } from '../model/limits.js'
import type { Appearance, Picture } from '../model/types.js'
import { formatOf, stillSize } from './bitmap.js'
import type { Content } from './mimi.js'

const EXTENSION = 'blue.catbird.previews'
const MAX_SIDE = 65_535
const MAX_PREVIEW_SIDE = 1024

const isSide = (value: unknown, max = MAX_SIDE): value is number =>
  typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= max

/** The bytes decide, because a few of them can decode to gigabytes. */
function toPreview(data: unknown): Picture | undefined {
  if (!(data instanceof Uint8Array) || data.length > MAX_PICTURE_BYTES) return undefined
  const [type, size] = [formatOf(data), stillSize(data)]
  const fits = isSide(size?.width, MAX_PREVIEW_SIDE) && isSide(size.height, MAX_PREVIEW_SIDE)
  return type && fits ? { type, data: new Uint8Array(data) } : undefined
}

/** Returns a copy of the fields that are set. It throws for what receivers would drop. */
export function checkAppearance({ width, height, preview }: Appearance): Appearance {
  if ((width ?? height ?? preview) === undefined) return {}
  if (!isSide(width) || !isSide(height))
    throw new CatbirdError('InvalidRequest', `width and height must be integers from 1 to ${String(MAX_SIDE)}`)
  if (!preview) return { width, height }
  const checked = toPreview(preview.data)
  if (checked) return { width, height, preview: checked }
  throw new CatbirdError(
    'InvalidRequest',
    'a preview is a still PNG, JPEG or WebP of at most 64 KiB and 1,024 pixels a side',
  )
}

export function withAppearances(files: Appearance[], extensions?: Content['extensions']): Content['extensions'] {
  const entries = files.map(({ width, height, preview }) => (width ? [width, height, preview?.data ?? null] : null))
  return entries.some(Boolean) ? new Map(extensions).set(EXTENSION, entries) : new Map(extensions)
}

/** Never fails: it leaves out what is malformed. */
export function appearanceOf({ extensions }: Content, index: number): Appearance {
  const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : [])
  const [width, height, data] = listOf(listOf(extensions.get(EXTENSION))[index])
  if (!isSide(width) || !isSide(height)) return {}
  const preview = toPreview(data)
  return { width, height, ...(preview && { preview }) }
}
