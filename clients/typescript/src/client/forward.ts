import { CatbirdError } from '../base/errors.js'
import type { Draft } from '../content/compose.js'
import type { Attachment, NewFile } from '../model/types.js'
import type { MessageEntry } from '../timeline/types.js'

/**
 * Returns a draft with the text and the files of a message, and nothing about its author or its conversation.
 * An upload belongs to one conversation and is deleted with its message, so the copy gets its own, with a new key.
 */
export async function copyOf(
  entry: MessageEntry | undefined,
  download: (file: Attachment) => Promise<Blob>,
): Promise<Draft> {
  if (!entry || entry.deleted) throw new CatbirdError('MessageNotFound', 'the message is gone, or not on this device')
  if (entry.unsupported) throw new CatbirdError('InvalidRequest', 'this client cannot read the message')
  const files: NewFile[] = []
  for (const file of entry.files) files.push({ ...file, data: await download(file) })
  return { text: entry.text, files, forwarded: true }
}
