// Saves pictures and voice notes under names that sort by their time.
import type { Conversation, MessageEntry } from '@catbird/client'
import { explainFiles } from '../text/fileerrors.js'
import { t } from '../text/translate.js'
import { confirm, toast } from '../ui/index.js'
import { isVoice, save } from './downloads.js'
import { slidesOf, type Slide } from './gallery.js'

/** Chromium drops downloads beyond ten in a second. */
const PAUSE_MS = 150

/** Returns a name such as picture-2026-05-01-143005.jpg, with the message's local time. Later files get a number. */
export function datedName({ entry, file, index }: Slide): string {
  const at = new Date(entry.at)
  const local = new Date(at.getTime() - at.getTimezoneOffset() * 60_000).toISOString()
  const time = local.slice(0, 19).replace('T', '-').replaceAll(':', '')
  const stem = file.name.replace(/\.[a-z][a-z\d]{2,3}$/i, '') || 'picture'
  const extension = isVoice(file)
    ? file.name.slice(stem.length + 1)
    : file.type.replace('image/', '').replace('jpeg', 'jpg')
  return `${stem}-${time}${index > 0 ? `-${String(index + 1)}` : ''}.${extension}`
}

/** Saves a voice note. Other places call this, because the voice note's player has no room for a button. */
export async function saveVoice(chat: Conversation, entry: MessageEntry): Promise<void> {
  for (const [index, file] of entry.files.entries()) {
    if (!isVoice(file)) continue
    try {
      save(await chat.download(file), datedName({ entry, file, index }))
    } catch (error) {
      toast(explainFiles(error, [{ name: t('Voice note'), size: file.size }]))
    }
  }
}

/** Saves the pictures of a message, and names those that it cannot get. */
export async function saveAll(chat: Conversation, entry: MessageEntry): Promise<void> {
  const files: File[] = []
  const failed: { name: string; size: number; error: unknown }[] = []
  for (const slide of slidesOf(entry)) {
    const [name, { type, size }] = [datedName(slide), slide.file]
    await chat.download(slide.file).then(
      blob => files.push(new File([blob], name, { type })),
      (error: unknown) => failed.push({ name, size, error }),
    )
  }
  if (failed[0]) toast(explainFiles(failed[0].error, failed))
  if ('standalone' in navigator && navigator.maxTouchPoints > 0 && files.length > 0) return shareToPhotos(files)
  for (const file of files) {
    save(file, file.name)
    await new Promise(resolve => setTimeout(resolve, PAUSE_MS))
  }
  if (failed.length === 0) toast(t('The photos are in your downloads.'))
}

/** Opens the share sheet. An iPhone allows one download at a time, but shares many files shortly after a tap. */
async function shareToPhotos(files: File[]): Promise<void> {
  const question = { title: t('Save all'), text: t('The photos are ready.'), action: t('Save'), harmless: true }
  if (!navigator.userActivation.isActive && !(await confirm(question))) return
  await navigator.share({ files }).catch((error: unknown) => {
    if (!(error instanceof DOMException && error.name === 'AbortError')) throw error
  })
}
