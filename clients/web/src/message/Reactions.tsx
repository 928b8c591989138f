import { emojiKey, type Conversation, type MessageEntry } from '@catbird/client'
import { NameList } from '../people/NameList.js'
import { useEntries } from '../session/entries.js'
import { canWrite } from '../session/rights.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { formatList } from '../text/format.js'
import { plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { isTouch } from '../ui/hooks.js'
import { Dialog, toast } from '../ui/index.js'

const MAX_REACTIONS = 24

interface Props {
  chat: Conversation
  entry: MessageEntry
}

const isSame = (a: string, b: string) => emojiKey(a) === emojiKey(b)
const optionOf = (entry: MessageEntry, emoji: string) =>
  entry.poll?.options.findIndex(option => isSame(option.emoji, emoji)) ?? -1

/** Returns a message's reactions without the votes, which a poll shows itself. */
export const reactionsTo = (entry: MessageEntry) => entry.reactions.filter(({ emoji }) => optionOf(entry, emoji) < 0)

export function toggleReaction(chat: Conversation, did: string, entry: MessageEntry, emoji: string): void {
  const isSet = entry.reactions.some(other => isSame(other.emoji, emoji) && other.senders.includes(did))
  const option = optionOf(entry, emoji)
  if (option >= 0 && entry.poll?.closed) toast(t('This poll is closed.'))
  else if (option >= 0) chat.vote(entry.id, option, !isSet).catch(toast)
  else (isSet ? chat.unreact(entry.id, emoji) : chat.react(entry.id, emoji)).catch(toast)
}

/** A click adds or removes a reaction. Touch screens have no tooltips, so there a tap shows who has reacted. */
export function Reactions({ chat, entry, writable }: Props & { writable: boolean }) {
  const { me, shortNameOf } = useSession()
  const { show } = useShell()
  const reactions = reactionsTo(entry).slice(0, MAX_REACTIONS)
  if (reactions.length === 0) return null
  return (
    <div class="reactions">
      {reactions.map(({ emoji, senders }) => {
        const names = formatList(senders.map(did => (did === me.did ? t('you') : shortNameOf(did))))
        return (
          <button
            key={emoji}
            aria-label={t('{emoji} {count, number} from {names}', {
              emoji: plain(emoji),
              count: senders.length,
              names,
            })}
            title={t('{emoji} from {names}', { emoji: plain(emoji), names })}
            aria-pressed={senders.includes(me.did)}
            onClick={() => {
              if (writable && !isTouch()) toggleReaction(chat, me.did, entry, emoji)
              else show(<ReactionsDialog chat={chat} entry={entry} />)
            }}
          >
            <bdi class="ellipsis">{plain(emoji)}</bdi> {senders.length}
          </button>
        )
      })}
    </div>
  )
}

export function ReactionsDialog({ chat, entry: opened }: Props) {
  const { me } = useSession()
  const { hide } = useShell()
  const [entry] = useEntries(chat, [opened.id]) ?? [opened]
  return (
    <Dialog title={t('Who reacted')} onClose={hide}>
      {!entry && <p>{t('This message is gone.')}</p>}
      {entry &&
        reactionsTo(entry).map(({ emoji, senders }) => (
          <div key={emoji} class="reactors">
            <p>
              <bdi>{plain(emoji)}</bdi> <NameList dids={senders} first={50} />
            </p>
            {canWrite(chat.info) && (
              <button
                onClick={() => {
                  toggleReaction(chat, me.did, entry, emoji)
                  hide()
                }}
              >
                {senders.includes(me.did)
                  ? t('Remove {name}', { name: plain(emoji) })
                  : t('React with {emoji}', { emoji: plain(emoji) })}
              </button>
            )}
          </div>
        ))}
    </Dialog>
  )
}

export const reactionsOfOthers = ({ reactions }: MessageEntry, self: string) =>
  reactions.flatMap(({ emoji, senders }) => senders.filter(did => did !== self).map(sender => ({ sender, emoji })))
