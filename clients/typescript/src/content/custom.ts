// An app's own content. It is the first of two alternatives, so a client that does not know it shows the text.
import { fromUtf8, toUtf8 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import type { Custom } from '../model/types.js'
import { CHOOSE_ONE, Disposition, type Part } from './mimi.js'

const MAX_BYTES = 64 << 10
/** A deeper value could overflow the stack of whatever copies or prints it. */
const MAX_DEPTH = 32
const MAX_TYPE_LENGTH = 100

const invalid = (message: string) => new CatbirdError('InvalidRequest', message)

const isType = (type: unknown): type is string =>
  typeof type === 'string' && type.length <= MAX_TYPE_LENGTH && /^[a-z][a-z\d-]*(\.[a-z\d][a-z\d-]*){2,}$/i.test(type)

const fits = (value: unknown, depth = MAX_DEPTH): boolean =>
  typeof value !== 'object' || value === null || (depth > 0 && Object.values(value).every(v => fits(v, depth - 1)))

/** Returns a copy, with the value as receivers will decode it. */
export function checkCustom(custom: unknown): Custom {
  const { type, value } = Object(custom) as Record<string, unknown>
  if (!isType(type)) throw invalid('custom.type must be a name such as com.example.poll')
  let json: string
  let copy: unknown
  try {
    json = JSON.stringify(value)
    copy = JSON.parse(json)
  } catch {
    throw invalid('custom.value must be something that JSON can hold')
  }
  if (toUtf8(json).length > MAX_BYTES)
    throw new CatbirdError('MessageTooLarge', `custom.value has at most ${String(MAX_BYTES)} bytes: send a file`)
  if (!fits(copy)) throw invalid(`custom.value has at most ${String(MAX_DEPTH)} levels`)
  return { type, value: copy }
}

export function customPart({ type, value }: Custom, fallback: Part): Part {
  const common = { disposition: Disposition.render, language: '' }
  const content = toUtf8(JSON.stringify(value))
  const own: Part = { ...common, kind: 'inline', contentType: `application/vnd.${type}+json`, content }
  return { ...common, kind: 'multipart', semantics: CHOOSE_ONE, parts: [own, fallback] }
}

/** Returns undefined if the part has no such content, or if that is malformed. */
export function customIn(part: Part): Custom | undefined {
  if (part.kind !== 'multipart' || !part.parts[0]) return undefined
  const [first] = part.parts
  if (part.semantics !== CHOOSE_ONE) return customIn(first) // Files follow it.
  if (first.kind !== 'inline' || first.content.length > MAX_BYTES) return undefined
  const type = /^application\/vnd\.(.*)\+json$/.exec(first.contentType)?.[1]
  if (!isType(type)) return undefined
  try {
    const value: unknown = JSON.parse(fromUtf8(first.content))
    return fits(value) ? { type, value } : undefined
  } catch {
    return undefined
  }
}
