// Finds the media, files and links of a conversation, by paging backwards through a timeline.
import type { Attachment, Conversation, MessageEntry } from '@catbird/client'
import { isPicture, isPlayable } from '../media/downloads.js'
import { toSpans, type Span } from '../text/links.js'
import { excerpt } from '../text/text.js'

const PAGE = 200
/** A message can have megabytes. */
const [MAX_LINES, MAX_LINKS] = [1000, 50]

export type Tab = 'media' | 'files' | 'links'

const isMedia = (file: Attachment) => isPicture(file) || (isPlayable(file) && file.type.startsWith('video/'))

export const filesIn = ({ files }: MessageEntry, tab: Tab): Attachment[] =>
  tab === 'links' ? [] : files.filter(file => isMedia(file) === (tab === 'media'))

export const linksIn = ({ text }: MessageEntry, tab: Tab): Span[] =>
  tab === 'links' && /[.:]\S/.test(text)
    ? toSpans(excerpt(text, MAX_LINES))
        .filter(({ href }) => href)
        .slice(0, MAX_LINKS)
    : []

/** Yields the ids of the messages that belong in a tab, newest first. */
export async function* findShared(chat: Conversation, tab: Tab, signal: AbortSignal): AsyncGenerator<string, void> {
  const timeline = await chat.timeline({ limit: PAGE, max: PAGE })
  const found = new Set<string>()
  try {
    while (!signal.aborted) {
      const { entries, hasOlder } = timeline
      for (const entry of entries.toReversed()) {
        if (entry.kind !== 'message' || found.has(entry.key)) continue
        if (filesIn(entry, tab).length + linksIn(entry, tab).length === 0) continue
        found.add(entry.key)
        yield entry.id
      }
      if (!hasOlder) return
      await timeline.loadOlder()
    }
  } finally {
    timeline.close()
  }
}
