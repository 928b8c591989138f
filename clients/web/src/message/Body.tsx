import type { Conversation, MessageEntry } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { Files } from '../media/Files.js'
import type { Slide } from '../media/gallery.js'
import { t } from '../text/translate.js'
import { Poll } from './Poll.js'
import { Text } from './Text.js'

interface Props {
  chat: Conversation
  entry: MessageEntry
  /** The search whose words are marked. */
  query?: string
  /** The number of deleted messages that this entry stands for. */
  stubs?: number
  onEnlarge: (slide: Slide) => void
  /** Called before the message expands. */
  onExpand: () => void
  /** Content that is shown at the end of the last line. */
  children: ComponentChildren
}

/** The content of a message. */
export function Body(props: Props) {
  const { chat, entry, query, onEnlarge, children } = props
  return (
    <>
      <Files
        chat={chat}
        messageId={entry.id}
        files={entry.files}
        query={query}
        onEnlarge={file => {
          onEnlarge({ entry, file, index: entry.files.indexOf(file) })
        }}
      />
      <div class="bubble-text">
        <Content {...props} />
        {children}
      </div>
    </>
  )
}

/** The one place that chooses a component for a type of content. An unknown custom type shows its text. */
function Content({ chat, entry, query, stubs = 1, onExpand }: Props) {
  if (stubs > 1)
    return (
      <p class="message-text absent">
        {entry.deletedByAdmin
          ? t('An admin deleted {count, plural, one {# message} other {# messages}}.', { count: stubs })
          : t('{count, plural, one {# message was} other {# messages were}} deleted.', { count: stubs })}
      </p>
    )
  if (entry.deletedByAdmin) return <p class="message-text absent">{t('An admin deleted this message.')}</p>
  if (entry.deleted) return <p class="message-text absent">{t('This message was deleted.')}</p>
  if (entry.unsupported) return <p class="message-text absent">{t('This app cannot show this message.')}</p>
  if (entry.poll) return <Poll chat={chat} entry={entry} poll={entry.poll} query={query} />
  const mentions = entry.mentions?.filter(did => chat.info.members.includes(did))
  return entry.text ? <Text mentions={mentions} text={entry.text} query={query} onExpand={onExpand} /> : null
}
