// The size of the largest file that the server takes. If config.json does not state it, only the server refuses a file.
import { formatSize } from '../text/format.js'
import { isolate } from '../text/text.js'
import { t } from '../text/translate.js'

export let maxFileBytes = Infinity

export function setFileLimit(bytes = Infinity): void {
  maxFileBytes = bytes
}

export const explainTooLarge = (name: string, size: number): string =>
  t('{name} is too large: it has {size}, and the limit is {limit}.', {
    name: isolate(name),
    size: formatSize(size),
    limit: formatSize(maxFileBytes),
  })
