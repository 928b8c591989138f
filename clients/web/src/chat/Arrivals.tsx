import { summarize, type Conversation, type MessageEntry, type Timeline } from '@catbird/client'
import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import { useSession } from '../session/session.js'
import { countFiles, wordSummary } from '../text/summary.js'
import { currentLanguage, t } from '../text/translate.js'
import { PENDING } from '../text/unknown.js'

const WATCHED = 20
const SPOKEN_LINES = 24

const messagesIn = ({ entries }: Timeline) =>
  entries.filter((entry): entry is MessageEntry => entry.kind === 'message' && !entry.own && !entry.deleted)

/** Returns the messages that have arrived last. It has its own timeline, because the user may have scrolled far up. */
function useArrivals(chat: Conversation): MessageEntry[] {
  const [arrivals, setArrivals] = useState<MessageEntry[]>([])
  useLayoutEffect(() => {
    const opened = chat.timeline({ limit: WATCHED, max: WATCHED })
    opened.then(
      timeline => {
        let known = messagesIn(timeline)
        const since = known.at(-1)?.at ?? ''
        timeline.subscribe(() => {
          const isKnown = ({ key }: MessageEntry) => known.some(other => other.key === key)
          const added = messagesIn(timeline).filter(entry => !isKnown(entry) && !entry.sharedBy && entry.at >= since)
          known = messagesIn(timeline)
          setArrivals(before => (added.length > 0 ? added : before.filter(isKnown)))
        })
      },
      () => undefined,
    ) // The conversation's own timeline shows the error.
    return () =>
      void opened.then(
        timeline => {
          timeline.close()
        },
        () => undefined,
      )
  }, [chat])
  return arrivals
}

/** Announces one message. The text ignores later changes, because a screen reader would announce each of them. */
function Arrival({ entry, name }: { entry: MessageEntry; name: string }) {
  const { withNames } = useSession()
  const text = useMemo(() => {
    const summary = withNames(summarize(entry))
    const words = wordSummary(summary, SPOKEN_LINES)
    const hasCaption = summary.files > 0 && summary.text.trim() !== ''
    const message = hasCaption
      ? t('{sentence}. {nextSentence}', { sentence: countFiles(summary.files, summary.fileKind), nextSentence: words })
      : words
    return t('New message from {name}. {message}', { name, message })
  }, [currentLanguage()])
  return <div>{text}</div>
}

/** Reads each new message to a screen reader, once. */
export function Arrivals({ chat }: { chat: Conversation }) {
  const { shortNameOf } = useSession()
  const named = useArrivals(chat).filter(({ sender }) => shortNameOf(sender) !== PENDING)
  return (
    <div class="visually-hidden" aria-live="polite">
      {named.map(entry => (
        <Arrival key={entry.key} entry={entry} name={shortNameOf(entry.sender)} />
      ))}
    </div>
  )
}
