// Sends the user's own pinned messages and polls to people who have joined after them.
import { readPoll, type Conversation, type CopyOffer, type MessageEntry } from '@catbird/client'
import { entriesOf } from '../session/entries.js'
import { isSmall } from '../session/rights.js'
import { formatMoment } from '../text/format.js'
import { t } from '../text/translate.js'

/** Few people close their polls, so an older one is sent only if it is pinned. */
const POLL_MS = 14 * 86_400_000
const MAX_POLLS = 10

export async function ownPinsAndPolls(chat: Conversation, searched = 2000): Promise<MessageEntry[]> {
  const found = (await entriesOf(chat, chat.info.pins)).filter(({ own }) => own)
  const timeline = await chat.timeline({ limit: searched })
  timeline.close()
  for (const entry of timeline.entries.filter(entry => entry.kind === 'message').reverse()) {
    if (Date.parse(entry.at) < Date.now() - POLL_MS || found.length >= MAX_POLLS) break
    // Of a poll that was posted anew, the newest counts.
    if (entry.own && readPoll(entry) && !found.some(({ text }) => text === entry.text)) found.push(entry)
  }
  return found.sort((a, b) => a.at.localeCompare(b.at))
}

/**
 * It names only the numbers of the options, because it outlasts a deletion of the poll. It notifies everybody, so a
 * large group, which people join all the time, gets none.
 */
async function postCount(chat: Conversation, id: string, replyTo: string): Promise<void> {
  if (!isSmall(chat.info)) return
  const entry = await chat.entry(id)
  const options = entry && readPoll(entry)?.options
  if (!options?.some(({ voters }) => voters.length > 0) || !(await chat.hasAllVotes(id))) return
  const votes = options.map(({ emoji, voters }) => `\n${String(voters.length)} × ${emoji}`).join('')
  const text = t('Votes as of {date}: {votes}', { date: formatMoment(new Date().toISOString()), votes })
  const expiresIn = entry?.expiresAt ? Math.max(1, (Date.parse(entry.expiresAt) - Date.now()) / 1000) : undefined
  await chat.post({ text, replyTo, expiresIn })
}

export async function sendToNewcomers(chat: Conversation, offer: CopyOffer): Promise<void> {
  await chat.sendAgain(offer)
  for (const id of offer.ids) await postCount(chat, id, id)
  for (const id of offer.anew) await postCount(chat, id, await chat.postAnew(id))
}
