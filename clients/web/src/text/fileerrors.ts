// What has gone wrong with a file, with its name.
import { codeOf, describe } from './errors.js'
import { formatList } from './format.js'
import { isolate } from './text.js'
import { t } from './translate.js'

type Named = { name: string; size: number }

const MAX_NAMES = 3
const ABOUT_FILES = [
  'StoreFull',
  'PictureUnreadable',
  'FileDamaged',
  'UploadsDisabled',
  'QuotaExceeded',
  'NetworkError',
]

export function nameFiles(files: Named[]): string {
  const names = [...new Set(files.map(({ name }) => isolate(name || t('File'))))]
  return formatList(names.length > MAX_NAMES ? [...names.slice(0, MAX_NAMES), '…'] : names)
}

export const nameLargest = (files: Named[]): string => nameFiles(files.toSorted((a, b) => b.size - a.size).slice(0, 1))

export const explainUnreadable = (file: Named): string =>
  t('{name} cannot be opened. It may have been moved or changed. Remove it, and attach it again.', {
    name: nameFiles([file]),
  })

/** Like `describe`, for an action on these files. */
export function explainFiles(error: unknown, files: Named[]): string {
  const code = files.length > 0 ? (codeOf(error) ?? '') : ''
  if (code === 'UploadTooLarge') return t('{name} is too large for this server.', { name: nameLargest(files) })
  if (code === 'UploadNotFound') return t('{name} is no longer on the server.', { name: nameFiles(files) })
  return ABOUT_FILES.includes(code)
    ? t('{name}: {reason}', { name: nameFiles(files), reason: describe(error) })
    : describe(error)
}
