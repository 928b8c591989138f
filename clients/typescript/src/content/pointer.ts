// The message that announces a share. A client without support for shares reads it as an empty receipt.
import { compose, type Author, type Composed } from './compose.js'
import type { Raw } from './meaning.js'
import { contentOf, encodeReceipt, receiptIn } from './mimi.js'

const EXTENSION = 'blue.catbird.share'
export const LIFETIME_SECONDS = 14 * 86_400

/** Names the accounts that a share is for, and its encrypted file. */
export interface Pointer {
  to: string[]
  uploadId: string
  size: number
  key: Uint8Array
  /** How far the sharer has read the log, and how many entries the file has. */
  seq?: number
  count?: number
}

export function composePointer(author: Author, { to, uploadId, size, key, seq = 0, count = 0 }: Pointer): Composed {
  const fields = { part: encodeReceipt([]), extensions: new Map([[EXTENSION, [to, uploadId, size, key, seq, count]]]) }
  return compose(author, fields, { expiresIn: LIFETIME_SECONDS, attachments: [uploadId], share: true })
}

export function pointerIn({ data, typed }: Pick<Raw, 'data' | 'typed'>): Pointer | undefined {
  try {
    const content = typed && contentOf(data)
    const value = content?.extensions.get(EXTENSION)
    if (!content || !Array.isArray(value) || !receiptIn(content.part)) return undefined
    const [to, uploadId, size, key, seq, count] = value as unknown[]
    const hasFile = typeof uploadId === 'string' && Number.isSafeInteger(size) && key instanceof Uint8Array
    if (!hasFile || !Array.isArray(to)) return undefined
    const extent = typeof seq === 'number' && typeof count === 'number' && { seq, count }
    return { to: to.filter(did => typeof did === 'string'), uploadId, size: Number(size), key, ...extent }
  } catch {
    return undefined
  }
}
