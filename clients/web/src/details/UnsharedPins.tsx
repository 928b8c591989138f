// Says which pins new members do not get, and posts them as new messages.
import { mayPost, summarize, type Conversation, type MessageEntry } from '@catbird/client'
import { useFormerLeftOut } from '../join/former.js'
import { Summary } from '../message/Summary.js'
import { useEntries, useMissingPins } from '../session/entries.js'
import { mayPin } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { countOthers, formatList } from '../text/format.js'
import { sentences, t } from '../text/translate.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { confirm, toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'

const MAX_NAMES = 8

function useUnshared(chat: Conversation): MessageEntry[] {
  const { history, pins, members } = useInfo(chat)
  const pinned = useEntries(chat, history ? pins : []) ?? []
  // unsharedPins() can cause lookups, so it is called again only when the pins or the members change.
  const inputs = [pinned.map(({ id, text }) => id + text).join(), members.join()]
  const { value: ids } = useLoaded<string[]>(async () => (pinned.length > 0 ? chat.unsharedPins() : []), inputs)
  return pinned.filter(({ id }) => ids?.includes(id))
}

function UnsharedPin({ chat, entry }: { chat: Conversation; entry: MessageEntry }) {
  const { me, nameOf } = useSession()
  const info = useInfo(chat)
  const { busy, run } = useAction(toast)
  const { value: late } = useLoaded(() => chat.newcomers(entry.id), [info.members.join()])
  const isOpenPoll = entry.poll && !entry.poll.closed
  const mayMend = mayPin(info, me.did) && mayPost(info, me.did)
  const names = late?.slice(0, MAX_NAMES).map(nameOf) ?? []
  if (late && late.length > MAX_NAMES) names.push(countOthers(late.length - MAX_NAMES))
  const postAnew = async () => {
    const text = sentences(
      isOpenPoll && t('This closes the poll, and the votes start over in a new one.'),
      names.length > 0 && t('{names} joined later, and would read it too.', { names: formatList(names) }),
    )
    if (!text || (await confirm({ title: t('Post as new'), text, action: t('Post as new') })))
      await chat.postAnew(entry.id)
  }
  const text = (
    <bdi>
      <Summary of={summarize(entry)} />
    </bdi>
  )
  return (
    <p class="unshared-pin">
      <small>{rich('New members do not get this pin: {text}', { text })}</small>
      {/* Shares never include a disappearing message, and only the author of a poll can post it anew. */}
      {late && mayMend && !entry.expiresAt && !info.timer && (entry.own || !isOpenPoll) && (
        <button
          aria-disabled={busy}
          onClick={() => {
            run(postAnew)
          }}
        >
          {t('Post as new')}
        </button>
      )}
    </p>
  )
}

const listOf = (chat: Conversation, entries: MessageEntry[]) =>
  entries.map(entry => <UnsharedPin key={entry.id} chat={chat} entry={entry} />)

export const UnsharedPins = ({ chat }: { chat: Conversation }) => <>{listOf(chat, useUnshared(chat))}</>

/** Tells a user who is adding people to a group which earlier messages and pins the new members will get. */
export function WhatTheyRead({ chat }: { chat: Conversation }) {
  const { me, nameOf } = useSession()
  const { gaps, pins, admins } = useInfo(chat)
  const unshared = useUnshared(chat)
  const count = unshared.length
  const formerLeftOut = useFormerLeftOut(chat)
  const missing = useMissingPins(chat, useEntries(chat, pins))
  const others = admins.filter(did => did !== me.did).slice(0, MAX_NAMES)
  const lacks = gaps.length > 0 || missing > 0
  const text = sentences(
    lacks && t('This device lacks earlier messages or pins, so they get only what it has.'),
    lacks &&
      (others.length > 0
        ? t('The app offers to share more on a device of yours or of {names} that has more.', {
            names: formatList(others.map(nameOf)),
          })
        : t('The app offers to share more on a device of yours that has more.')),
    count > 0 && lacks && t('They do not get {count, number} of the pins that it has.', { count }),
    count > 0 &&
      !lacks &&
      t('They will be able to read earlier messages, but not {count, number} of the pins.', { count }),
    count === 0 && !lacks && t('They will be able to read earlier messages and pins.'),
    formerLeftOut,
  )
  if (count === 0) return <small>{text}</small>
  return (
    <details class="unshared-pins">
      <summary>{text}</summary>
      {listOf(chat, unshared)}
    </details>
  )
}
