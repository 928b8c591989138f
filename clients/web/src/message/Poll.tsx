import { countVotes, type Conversation, type MessageEntry, type Poll as Content } from '@catbird/client'
import { mayEdit } from '../drafts/newcomers.js'
import { NameList } from '../people/NameList.js'
import { canWrite } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { useEvents, useLoaded } from '../ui/hooks.js'
import { confirm, toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'
import { Words } from './Words.js'

interface Props {
  chat: Conversation
  entry: MessageEntry
  poll: Content
  query?: string
}

/** An open poll. It shows totals only while the device has every vote. */
export function Poll({ chat, entry, poll, query }: Props) {
  const { me } = useSession()
  const info = useInfo(chat)
  useEvents(me, 'online')
  const { value: hasAll } = useLoaded(
    () => chat.hasAllVotes(entry.id),
    [entry.id, info.status, info.held, JSON.stringify(info.gaps)],
  )
  const counts = hasAll && me.online
  const voted = new Set(poll.options.flatMap(({ voters }) => voters))
  const silent = info.members.filter(did => !voted.has(did))
  const isOpen = canWrite(info) && entry.status !== 'failed'
  const close = async () => {
    const text = t('The count is added to the poll, and voting ends. You cannot undo this.')
    if (!(await confirm({ title: t('Close this poll?'), text, action: t('Close poll') }))) return
    const isKnownToAll = (await chat.joinedWithout(entry.id)).length === 0
    if (!isKnownToAll && !(await mayEdit(chat, { entry, text: countVotes(poll) }))) return
    await chat.closePoll(entry.id, t('Result:'))
    // An edit notifies nobody. This has no answer's text, because it outlasts a deletion of the poll.
    await chat.post({ text: t('The poll is closed. Tap it for the result.'), replyTo: entry.id })
  }
  return (
    <div class="poll" role="group" aria-label={t('Poll: {question}', { question: plain(poll.question) })}>
      <p class="message-text" dir="auto">
        <Words text={poll.question} query={query} />
      </p>
      <small>{poll.single ? t('Choose one.') : t('Choose one or more.')}</small>
      {poll.options.map(({ emoji, text, voters }, i) => (
        <div key={emoji} class="poll-option">
          <label class="choice">
            <input
              type="checkbox"
              checked={voters.includes(me.did)}
              disabled={!isOpen}
              onClick={event => {
                event.preventDefault() // The entry decides what is ticked.
                chat.vote(entry.id, i, !voters.includes(me.did)).catch(toast)
              }}
            />
            <bdi>
              {emoji} <Words text={text} query={query} />
            </bdi>
            {counts && <b>{voters.length}</b>}
          </label>
          {counts && <progress aria-hidden value={voters.length} max={voted.size || 1} />}
          <small>
            <NameList dids={voters} />
          </small>
        </div>
      ))}
      <small>
        {hasAll === false || !me.online
          ? t('This device may lack some votes, so it shows no totals.')
          : counts &&
            (silent.length > 0
              ? rich('No answer yet: {names}', { names: <NameList dids={silent} /> })
              : t('Everybody has answered.'))}
      </small>
      {counts && isOpen && entry.own && <button onClick={() => void close().catch(toast)}>{t('Close poll')}</button>}
    </div>
  )
}
