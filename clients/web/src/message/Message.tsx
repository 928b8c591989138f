import { mayPost, type Conversation, type MessageEntry } from '@catbird/client'
import { draftOf } from '../drafts/draft.js'
import type { Slide } from '../media/gallery.js'
import { Name } from '../people/Name.js'
import { Face, Who } from '../people/Person.js'
import { PersonDialog } from '../people/PersonDialog.js'
import { useLasting } from '../session/offline.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { isServerFull } from '../text/errors.js'
import { nameFiles, nameLargest } from '../text/fileerrors.js'
import { formatList, formatMoment, formatProgress, formatTime, shortTime } from '../text/format.js'
import { t } from '../text/translate.js'
import { isTouch } from '../ui/hooks.js'
import { Icon, toast } from '../ui/index.js'
import { MayLack } from './Copies.js'
import { Body } from './Body.js'
import { hueOfSender } from './hues.js'
import { Reactions } from './Reactions.js'
import { shortfallOf, type Shortfall } from './shortfall.js'
import { Summary } from './Summary.js'
import { useSwipe } from './swipe.js'

const failures = (files: MessageEntry['files']): Record<string, string | undefined> => ({
  UnconfirmedMembers: t('Not sent, because you have yet to approve a member.'),
  NotProtected: t('Not sent, because the conversation is not protected.'),
  NotMember: t('Not sent, because you are no longer a member.'),
  ConvoReplaced: t('Not sent, because the conversation has moved.'),
  MessageTooLarge: t('Not sent, because it is too large.'),
  OutcomeUnknown: t('This message may not have been sent. If you retry, it may arrive twice.'),
  QuotaExceeded: t('Not sent, because your space on the server is full. Delete messages with large files.'),
  UploadTooLarge: t('Not sent, because {name} is too large.', { name: nameLargest(files) }),
  UploadsDisabled: t('Not sent, because this server accepts no files.'),
  UploadFailed: t('Not sent, because the upload of {names} was interrupted too often.', { names: nameFiles(files) }),
})

const explainFailure = ({ error, files }: MessageEntry): string =>
  isServerFull(error)
    ? t('Not sent, because the server is full. Tell whoever runs this chat.')
    : (failures(files)[error?.code ?? ''] ?? t('Not sent.'))

const partlyMissed = (names: string[]) =>
  t('Sent, but not to a device of {names} that had yet to join.', { names: formatList(names) })

/** A message with an unsent edit or deletion is shown as pending. */
const shownStatus = ({ status, pendingChange }: MessageEntry) =>
  status === 'sent' && pendingChange && pendingChange !== 'reaction' ? 'pending' : status

/** What a message can request of its timeline. */
export interface MessageActions {
  openMenu: (entry: MessageEntry, anchor: Element) => void
  jumpTo: (id: string) => void
  enlarge: (slide: Slide) => void
  /** Called before the message expands. */
  expand: () => void
}

interface Props {
  chat: Conversation
  entry: MessageEntry
  /** Whether it starts a group of messages from one sender. */
  first: boolean
  /** Whether the sender is shown, which a direct conversation does not need. */
  named: boolean
  writable: boolean
  /** The search that has led to this message. Its words are marked. */
  query?: string
  /** The number of deleted messages that this entry stands for. */
  stubs?: number
  actions: MessageActions
}

export function Message({ chat, entry, first, named, writable, query, stubs, actions }: Props) {
  const { me, personOf, shortNameOf } = useSession()
  const { show } = useShell()
  const { own, sender, replyTo, deleted } = entry
  const shortfall = shortfallOf(entry, chat.info, me.did)
  const missedBy = shortfall.missedBy?.filter(did => !entry.mayLack?.includes(did)) ?? []
  const showsSender = named && first && !own
  const hue = showsSender ? hueOfSender(chat, sender) : undefined
  const showPerson = () => {
    show(<PersonDialog chat={chat} did={sender} />)
  }
  const reply = () => {
    if (document.querySelector('.composer')) draftOf(chat, me).reply(entry)
  }
  const swipe = useSwipe(
    writable && mayPost(chat.info, me.did) && !deleted && entry.status !== 'failed' ? reply : undefined,
  )
  const openMenu = (event: Event) => {
    event.preventDefault()
    const row = (event.currentTarget as Element).closest('article')
    const anchor = row?.querySelector('.message-more')
    row?.focus({ preventScroll: true })
    if (anchor) actions.openMenu(entry, anchor)
  }
  const isOnContent = ({ target }: Event) =>
    !(target as Element).closest('a, button, label, dialog, audio, video, .sender') && !getSelection()?.toString()
  return (
    <article
      class={['message', own && 'own', first && 'first', named && 'named', shownStatus(entry)]
        .filter(Boolean)
        .join(' ')}
      data-key={entry.key}
      tabIndex={-1}
      {...swipe}
      onKeyDown={event => {
        if (event.key === 'Enter' && event.target === event.currentTarget) openMenu(event)
      }}
      onContextMenu={event => {
        if (isOnContent(event)) openMenu(event)
      }}
    >
      <Icon name="reply" />
      {showsSender && (
        <button
          class="message-face"
          tabIndex={-1}
          aria-label={t('About {name}', { name: shortNameOf(sender) })}
          onClick={showPerson}
        >
          <Face did={sender} hue={hue} />
        </button>
      )}
      <div class="message-line">
        <div
          class="bubble"
          onClick={event => {
            if (isTouch() && isOnContent(event)) openMenu(event)
          }}
        >
          <div
            class={showsSender ? 'sender' : 'visually-hidden'}
            style={{ '--hue': hue?.toString() }}
            onClick={showsSender ? showPerson : undefined}
          >
            {showsSender && shortNameOf(sender) !== personOf(sender).displayName ? (
              <Who did={sender} />
            ) : (
              <Name did={sender} short />
            )}
          </div>
          {entry.forwarded && (
            <small class="forwarded">
              <Icon name="forward" /> {t('Forwarded')}
            </small>
          )}
          {replyTo && !deleted && <Quote replyTo={replyTo} onClick={actions.jumpTo} />}
          <Body
            chat={chat}
            entry={entry}
            query={query}
            stubs={stubs}
            onEnlarge={actions.enlarge}
            onExpand={actions.expand}
          >
            <Meta entry={entry} shortfall={shortfall} />
          </Body>
        </div>
        {!(deleted && own) && (
          <button
            class="icon-button message-more"
            tabIndex={-1}
            aria-label={t('Message actions')}
            aria-haspopup="menu"
            onClick={openMenu}
          >
            <Icon name="more" />
          </button>
        )}
      </div>
      {entry.reactions.length > 0 && <Reactions chat={chat} entry={entry} writable={writable} />}
      {entry.progress && <Sending chat={chat} id={entry.id} {...entry.progress} />}
      {entry.mayLack && <MayLack chat={chat} entry={entry} />}
      {missedBy.length > 0 && (
        <div class={shortfall.isTotal ? 'failure' : 'failure muted'}>
          {t('Not delivered to {names}, who {count, plural, one {had} other {had}} no device in this conversation.', {
            names: formatList(missedBy.map(shortNameOf)),
            count: missedBy.length,
          })}
        </div>
      )}
      {shortfall.partlyMissedBy && !entry.mayLack && (
        <div class="failure muted may-lack">{partlyMissed(shortfall.partlyMissedBy.map(shortNameOf))}</div>
      )}
      {entry.status === 'failed' && (
        <div class="failure" role="alert">
          <span title={entry.error?.message}>{explainFailure(entry)}</span>
          {writable && <button onClick={() => void chat.retry(entry.id).catch(toast)}>{t('Retry')}</button>}
          <button onClick={() => void chat.discard(entry.id).catch(toast)}>{t('Discard')}</button>
        </div>
      )}
    </article>
  )
}

function Sending({ chat, id, done, total }: { chat: Conversation; id: string; done: number; total: number }) {
  return (
    <div class="sending">
      <small>{formatProgress(done, total)}</small>
      <progress aria-label={t('Upload')} value={done} max={total || 1} />
      <button class="text-button" onClick={() => void chat.delete(id).catch(toast)}>
        {t('Cancel')}
      </button>
    </div>
  )
}

function Quote({ replyTo, onClick }: { replyTo: NonNullable<MessageEntry['replyTo']>; onClick: (id: string) => void }) {
  const { id, sender, text } = replyTo
  const absent = sender ? t('This message is gone.') : t('This message is not on this device.')
  return (
    <button
      class="quote"
      onClick={() => {
        onClick(id)
      }}
    >
      <span class="visually-hidden">{t('In reply to')}</span>
      {sender && (
        <b class="ellipsis">
          <Name did={sender} short />
        </b>
      )}
      <span class="ellipsis" dir="auto">
        {text === undefined ? <i>{absent}</i> : <Summary of={replyTo} />}
      </span>
    </button>
  )
}

function Meta({ entry, shortfall }: { entry: MessageEntry; shortfall: Shortfall }) {
  const { me, shortNameOf } = useSession()
  const { at, own, expiresAt, mayLack, firstSentAt, sharedBy } = entry
  const { missedBy, partlyMissedBy } = shortfall
  const status = shownStatus(entry)
  const reactionWaits = useLasting(entry.pendingChange === 'reaction')
  const readers = entry.readBy.filter(did => did !== me.did)
  const mark = (label: string, ...icons: ('clock' | 'check' | 'warning')[]) => (
    <span class="mark" role="img" aria-label={label} title={label}>
      {icons.map(name => (
        <Icon name={name} />
      ))}
    </span>
  )
  return (
    <small class="meta">
      {reactionWaits && <span>{entry.poll ? t('Sending your vote…') : t('Sending your reaction…')} ·</span>}
      {entry.edited && !entry.deleted && !entry.poll && <span>{t('edited')} ·</span>}
      {sharedBy && <span>{t('Shared by {name}', { name: shortNameOf(sharedBy) })} ·</span>}
      {firstSentAt && <span>{t('first sent {date}', { date: shortTime(firstSentAt) })} ·</span>}
      {expiresAt && mark(t('Disappears on {date}', { date: formatMoment(expiresAt) }), 'clock')}
      {status === 'pending' ? (
        t('Sending…')
      ) : (
        <time dateTime={at} title={formatMoment(at)}>
          {formatTime(at)}
        </time>
      )}
      {own &&
        status === 'sent' &&
        !entry.deleted &&
        (readers.length > 0
          ? mark(t('Read by {names}', { names: formatList(readers.map(shortNameOf)) }), 'check', 'check')
          : missedBy
            ? mark(t('Not delivered to everybody'), 'warning')
            : mayLack
              ? mark(t('May not have reached everybody'), 'warning')
              : partlyMissedBy
                ? mark(partlyMissed(partlyMissedBy.map(shortNameOf)), 'warning')
                : mark(t('Sent'), 'check'))}
    </small>
  )
}
