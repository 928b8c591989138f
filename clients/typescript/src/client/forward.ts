import type { Binary } from '../base/binary.js'
import { CatbirdError, ignore } from '../base/errors.js'
import type { Draft } from '../content/compose.js'
import { pickContent } from '../content/message.js'
import { mediaKindOf, statedKindOf } from '../media/kind.js'
import { bareVideo, preparePicture } from '../media/prepare.js'
import type { Attachment, NewFile } from '../model/types.js'
import type { MessageEntry } from '../timeline/types.js'

const MEDIA = /^(image|video|audio)\//

/**
 * Returns a draft with the text and the files of a message, and nothing about its author or its conversation.
 * An upload belongs to one conversation and is deleted with its message, so the new message gets its own, with a new key.
 */
export async function toForward(
  entry: MessageEntry | undefined,
  download: (file: Attachment) => Promise<Binary>,
  { index, keepMetadata = false }: { index?: number; keepMetadata?: boolean },
): Promise<Draft> {
  if (!entry || entry.deleted) throw new CatbirdError('MessageNotFound', 'the message is gone, or not on this device')
  if (entry.unsupported) throw new CatbirdError('InvalidRequest', 'this client cannot read the message')
  const takeFile = async (file: Attachment): Promise<NewFile> => {
    const data = await download(file)
    return withoutMetadata(file, data).catch((error: unknown) => {
      if (!keepMetadata) throw error
      return { ...file, data }
    })
  }
  if (index !== undefined) {
    const file = entry.files[index]
    if (!file) throw new CatbirdError('InvalidRequest', 'the message has no file at this index')
    return { files: [await takeFile(file)], forwarded: true }
  }
  const files: NewFile[] = []
  for (const file of entry.files) files.push(await takeFile(file))
  return { ...pickContent(entry), files, forwarded: true, mentions: undefined }
}

/** Returns a draft that repeats a message. It expires when the original does, and leaves out files that are gone. */
export async function toPostAnew(
  entry: MessageEntry | undefined,
  download: (file: Attachment) => Promise<Binary>,
): Promise<Draft> {
  const gone = new CatbirdError('MessageNotFound', 'the message or its files are gone')
  if (!entry || entry.deleted || entry.unsupported) throw gone
  const files: NewFile[] = []
  for (const file of entry.files) {
    const data = await download(file).catch(ignore('UploadNotFound'))
    if (data) files.push({ ...file, data })
  }
  if (!entry.text && files.length === 0) throw gone
  const expiresIn = entry.expiresAt ? Math.max(1, (Date.parse(entry.expiresAt) - Date.now()) / 1000) : undefined
  // A closed poll becomes a text with its result.
  const custom = entry.poll?.closed ? undefined : entry.custom
  return {
    ...pickContent(entry),
    ...(!entry.own && { forwarded: true }),
    files,
    custom,
    mentions: undefined,
    expiresIn,
  }
}

/**
 * Returns a file without its metadata. A picture without a preview, as from a bot or an earlier release, still has
 * metadata, and so may any video. Plain files stay unchanged. Throws PictureUnreadable or VideoUnreadable.
 */
async function withoutMetadata(file: Attachment, data: Binary): Promise<NewFile> {
  if (!MEDIA.test(file.type)) return { ...file, data }
  const blob = data instanceof Blob ? data.slice(0, data.size, file.type) : undefined
  const kind = blob ? await mediaKindOf(blob) : statedKindOf(file.type)
  if (!kind || (kind === 'picture' && file.preview)) return { ...file, data }
  if (!blob)
    throw new CatbirdError(kind === 'video' ? 'VideoUnreadable' : 'PictureUnreadable', 'this runtime cannot edit files')
  if (kind === 'picture') return { ...file, ...(await preparePicture(blob)) }
  const bare = await bareVideo(blob)
  return { ...file, data: bare, type: bare.type }
}
