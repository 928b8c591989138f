import { mayPost, totalsOf, type Conversation, type MessageEntry, type Poll as Content } from '@catbird/client'
import { NameList } from '../people/NameList.js'
import { canWrite } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { plain } from '../text/text.js'
import { sentences, t } from '../text/translate.js'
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

/** Says why a poll has no totals, and who can bring the votes. Offline, the device only has to catch up. */
function NoTotals({ chat, entry, isOpen }: Pick<Props, 'chat' | 'entry'> & { isOpen: boolean }) {
  const { me } = useSession()
  const info = useInfo(chat)
  const { value: sharers } = useLoaded(() => chat.sharersOf(entry.id), [entry, info.admins.join(), info.history])
  const others = sharers?.filter(did => did !== me.did) ?? []
  const remedy = () => {
    if (others.length > 0)
      return rich('To get them, ask {names} to choose “Share earlier messages” for you.', {
        names: <NameList dids={others} first={3} />,
      })
    if (sharers?.length)
      return t('To get them, make somebody an admin, who then chooses “Share earlier messages” for you.')
    return sentences(
      t('If another device of yours has them, use “Get history”.'),
      !entry.own && t('The result appears when the poll is closed.'),
    )
  }
  return (
    <>
      <small>{t('This device may lack some votes, so it shows no totals.')}</small>
      {isOpen && sharers && me.online && !info.held && !info.loading && <small>{remedy()}</small>}
    </>
  )
}

/** Names the members who have not voted, without those who cannot see the poll. */
function Unanswered({ chat, entry, voted }: Pick<Props, 'chat' | 'entry'> & { voted: Set<string> }) {
  const { me } = useSession()
  const { members, unreachable = [], toShareWith = [], history } = useInfo(chat)
  const load = () => Promise.all([chat.newcomers(entry.id), chat.invitees()])
  const { value } = useLoaded(load, [entry.id, members.join(), history, voted.size])
  if (!value) return null
  const unable = new Set([...value.flat(), ...unreachable, ...toShareWith, ...(entry.missedBy ?? [])])
  const silent = members.filter(did => !voted.has(did))
  const able = silent.filter(did => did === me.did || !unable.has(did))
  if (able.length > 0) return <small>{rich('No answer yet: {names}', { names: <NameList dids={able} /> })}</small>
  return (
    <small>
      {silent.length > 0 ? t('The others may not be able to see this poll.') : t('Everybody has answered.')}
    </small>
  )
}

/** An open or a closed poll. It shows one set of totals, or none if the device may lack votes and has no result. */
export function Poll({ chat, entry, poll, query }: Props) {
  const { me, shortNameOf } = useSession()
  const info = useInfo(chat)
  const { closed } = poll
  useEvents(me, 'online')
  const { value: hasAll } = useLoaded(
    () => chat.hasAllVotes(entry.id),
    [entry, me.online, info.status, info.held, info.loading, JSON.stringify(info.gaps)],
  )
  const count = hasAll === undefined ? undefined : totalsOf(poll, hasAll)
  const voted = new Set(poll.options.flatMap(({ voters }) => voters))
  const isOpen = !closed && canWrite(info) && entry.status !== 'failed'
  const mayClose = entry.own || (info.admins.includes(me.did) && !info.members.includes(entry.sender))
  const close = async () => {
    const hasNewcomers = (await chat.newcomers(entry.id)).length > 0
    const text = sentences(
      t('Voting ends for everybody. You cannot undo this.'),
      hasNewcomers && t('Another app could show the result to members who joined later.'),
    )
    if (!(await confirm({ title: t('Close this poll?'), text, action: t('Close poll') }))) return
    await chat.closePoll(entry.id, t('Result:'))
    if (!mayPost(chat.info, me.did)) return
    // Closing is an edit, which notifies nobody, so a reply announces it. The reply quotes no answer, because it
    // remains if the poll is deleted.
    await chat.post({ text: t('The poll is closed.'), replyTo: entry.id })
  }
  return (
    <div class="poll" role="group" aria-label={t('Poll: {question}', { question: plain(poll.question) })}>
      <p class="message-text" dir="auto">
        <Words text={poll.question} query={query} />
      </p>
      <small>{closed ? t('This poll is closed.') : poll.single ? t('Choose one.') : t('Choose one or more.')}</small>
      {poll.options.map(({ emoji, text, voters }, i) => (
        <div key={emoji} class="poll-option">
          <label class="choice">
            <input
              type="checkbox"
              checked={voters.includes(me.did)}
              disabled={!isOpen}
              onClick={event => {
                event.preventDefault() // The stored entry, not the click, determines what is ticked.
                chat.vote(entry.id, i, !voters.includes(me.did)).catch(toast)
              }}
            />
            <bdi>
              {emoji} <Words text={text} query={query} />
            </bdi>
            {count && <b>{count.totals[i]}</b>}
          </label>
          {count && <progress aria-hidden value={count.totals[i]} max={Math.max(voted.size, ...count.totals, 1)} />}
          <small>
            <NameList dids={voters} />
          </small>
        </div>
      ))}
      {!count && hasAll === false && <NoTotals chat={chat} entry={entry} isOpen={isOpen} />}
      {count?.byAuthor && (
        <small>
          {t('{name} counted the votes. Some names may be missing.', { name: shortNameOf(closed?.by ?? entry.sender) })}
        </small>
      )}
      {count && !closed && <Unanswered chat={chat} entry={entry} voted={voted} />}
      {closed?.late.includes(me.did) && <small>{t('Your last change came too late, so it does not count.')}</small>}
      {isOpen && mayClose && me.online && <button onClick={() => void close().catch(toast)}>{t('Close poll')}</button>}
    </div>
  )
}
