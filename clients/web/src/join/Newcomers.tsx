// The three places that offer to send own messages to new members.
import { mayPost, summarize, type Conversation, type MessageEntry } from '@catbird/client'
import { useState } from 'preact/hooks'
import { NameList } from '../people/NameList.js'
import type { Account } from '../session/account.js'
import { useEntries } from '../session/entries.js'
import { preference, setPreference, usePreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { countOthers, formatList } from '../text/format.js'
import { wordSummary } from '../text/summary.js'
import { sentences, t } from '../text/translate.js'
import { Bar } from '../ui/Bar.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { confirm, toast } from '../ui/index.js'
import { MenuItem } from '../ui/Menu.js'
import { rich } from '../ui/rich.js'
import { ownPinsAndPolls, sendToNewcomers } from './catchup.js'

const MAX_ANSWERED = 5000
const MAX_NAMES = 8
/** Each opening of a group searches these for polls. */
const RECENT_ENTRIES = 200

/** The conversations in which people are being added. */
const adding = new WeakSet<Conversation>()

const idsOf = (entries: MessageEntry[]) => entries.map(({ id }) => id)
const answerKey = (id: string, did: string) => id.slice(-8) + did.slice(-8)

/** Ends the offer of these messages for those who have joined so far. A refusal leaves no other trace. */
async function noteAnswer(account: Account, chat: Conversation, ids: string[]): Promise<void> {
  const keys = await Promise.all(ids.map(async id => (await chat.joinedWithout(id)).map(did => answerKey(id, did))))
  const all = new Set([...preference(account, 'pinsAnswered').split(' '), ...keys.flat()])
  setPreference(account, 'pinsAnswered', [...all].slice(-MAX_ANSWERED).join(' '))
}

/** Returns the checkbox beside “Add” and “Let in”, and a function that adds people and then does what it says. */
export function useCatchUp(chat: Conversation, isNeeded: boolean) {
  const { account } = useShell()
  const [isTicked, setTicked] = useState(true)
  const isOffered = isNeeded && mayPost(chat.info, account.did)
  const { pins, lastMessage } = chat.info
  const { value: ids = [] } = useLoaded(
    async () => (isOffered ? idsOf(await ownPinsAndPolls(chat)) : []),
    [isOffered, pins?.join(), lastMessage?.poll && lastMessage.id],
  )
  async function welcome<T>(add: () => Promise<T>): Promise<T> {
    const before = chat.info.members
    const follow = async () => {
      if (isTicked) await sendToNewcomers(chat, await chat.offerAgain(ids))
      await noteAnswer(account, chat, ids)
    }
    adding.add(chat)
    try {
      const result = await add()
      if (ids.length > 0 && chat.info.members.some(did => !before.includes(did))) await follow().catch(toast)
      return result
    } finally {
      adding.delete(chat)
    }
  }
  const checkbox = ids.length > 0 && (
    <label class="check">
      <input
        type="checkbox"
        checked={isTicked}
        onChange={() => {
          setTicked(!isTicked)
        }}
      />
      {t('Also send my pinned messages and open polls')}
    </label>
  )
  return { checkbox, welcome }
}

/** Asks first, because a copy also reaches whoever else has joined since the message. */
function useSending(chat: Conversation) {
  const { shortNameOf } = useSession()
  const { account } = useShell()
  return async (ids: string[]) => {
    const offer = await chat.offerAgain(ids)
    const more = offer.newcomers.length - MAX_NAMES
    const names = formatList([
      ...offer.newcomers.slice(0, MAX_NAMES).map(shortNameOf),
      ...(more > 0 ? [countOthers(more)] : []),
    ])
    const text = sentences(
      t('{names} will be able to read it.', { names }),
      offer.anew.length > 0 && t('What was edited or is too old is posted as a new message.'),
    )
    if (!(await confirm({ title: t('Send to new members'), text, action: t('Send'), harmless: true }))) return
    await sendToNewcomers(chat, offer)
    await noteAnswer(account, chat, ids)
  }
}

/** For the author of a pinned message or an open poll, after somebody else has added people. */
export function NewcomersBar({ chat }: { chat: Conversation }) {
  const { account } = useShell()
  const answered = usePreference(account, 'pinsAnswered')
  const { direct, members, pins } = chat.info
  const { value: found } = useLoaded(
    async () => (direct ? [] : idsOf(await ownPinsAndPolls(chat, RECENT_ENTRIES))),
    [members.length, pins?.join()],
  )
  const offered = useEntries(chat, found)
  const send = useSending(chat)
  const { busy, run } = useAction(toast)
  const { value: lacks = [] } = useLoaded(async () => {
    const own = adding.has(chat) ? [] : idsOf(offered ?? [])
    const all = await Promise.all(own.map(async id => (await chat.joinedWithout(id)).map(did => ({ id, did }))))
    return all.flat().filter(({ id, did }) => !answered.includes(answerKey(id, did)))
  }, [offered, answered, chat.info])
  const [ids, dids] = [[...new Set(lacks.map(({ id }) => id))], [...new Set(lacks.map(({ did }) => did))]]
  if (ids.length === 0) return null
  const text = (
    <>
      <p>
        {rich('{names} joined later, and cannot see this from you:', { names: <NameList dids={dids} first={3} /> })}
      </p>
      {offered
        ?.filter(({ id }) => ids.includes(id))
        .map(entry => (
          <p key={entry.key} class="quote" dir="auto">
            {wordSummary(summarize(entry), 1)}
          </p>
        ))}
    </>
  )
  return (
    <Bar label={t('New members')} text={text}>
      <button onClick={() => void noteAnswer(account, chat, ids).catch(toast)}>{t('Dismiss')}</button>
      <button
        class="primary"
        aria-disabled={busy}
        onClick={() => {
          run(() => send(ids))
        }}
      >
        {t('Send to new members')}
      </button>
    </Bar>
  )
}

/** The item in the menu of an own message. */
export function NewcomersItem({ chat, entry: { id } }: { chat: Conversation; entry: MessageEntry }) {
  const send = useSending(chat)
  const { value: lacking = [] } = useLoaded(() => chat.joinedWithout(id), [id])
  return lacking.length > 0 ? (
    <MenuItem icon="group" onClick={() => void send([id]).catch(toast)}>
      {t('Send to new members')}
    </MenuItem>
  ) : null
}
