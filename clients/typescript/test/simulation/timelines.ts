// Checks what the devices show of edited, deleted and disappearing messages, and what they and the server keep.
import type { Conversation, MessageEntry } from '@catbird/client'
import { hasReceived } from './archives.js'
import { codeOf, type Device } from './device.js'
import type { Sent } from './ledger.js'
import type { Amendment } from './posts.js'
import { recordsWith } from './records.js'
import type { World } from './world.js'

type Shown = { device: Device; chat: Conversation; entry: MessageEntry }

/** A copy is a message that was sent again. It comes with its latest edit, but without its reactions. */
const isCopy = ({ entry }: Shown) => entry.firstSentAt !== undefined

/** Returns the problems that remain once everything has settled. */
export async function timelineProblems(world: World): Promise<string[]> {
  const problems: string[] = []
  for (const sent of world.ledger.sent.values()) {
    if (sent.outcome !== 'resolved') continue
    const shown = await entriesOf(world, sent)
    const complete = shown.filter(({ device }) => hasMissedNothing(world, device, sent))
    const amendments = world.amendments.filter(a => a.target === sent)
    const lasting = amendments.filter(a => a.resolved && isLasting(world, a))
    for (const [i, a] of amendments.entries())
      world.ledger.excuses.any(`${sent.text} ${String(i)}`, { changeLost: a.resolved && !lasting.includes(a) })
    // The deletion of a former member leaves the ciphertext, and later calls find nothing to delete.
    const deletion = amendments.find(a => a.kind === 'delete' && (lasting.includes(a) || mayLeaveCiphertext(world, a)))
    problems.push(
      ...compare(world, sent, complete, amendments),
      ...complete.flatMap(view => [...checkEffects(sent, view, lasting, amendments)]),
      ...checkStores(world, sent, shown),
      ...(deletion && !mayLeaveCiphertext(world, deletion) ? await checkServer(world, sent) : []),
      ...(await checkFiles(world, sent, complete)),
    )
  }
  return problems
}

async function entriesOf(world: World, { id, convo }: Sent): Promise<Shown[]> {
  const shown: Shown[] = []
  for (const device of world.remaining) {
    const chat = device.chat(convo)
    const entry = id === undefined ? undefined : await device.entry(convo, id)
    if (chat && entry) shown.push({ device, chat, entry })
  }
  return shown
}

export function isMemberSince(world: World, { account }: Device, { convo, from }: Sent): boolean {
  const period = world.groups.get(convo)?.memberships.get(account)?.period
  return period?.member === true && period.from < from
}

/**
 * A device that has only imported a message has missed what happened between the export and its joining. An edit can
 * also be in the gap of a successor.
 */
const hasMissedNothing = (world: World, device: Device, sent: Sent) =>
  isMemberSince(world, device, sent) &&
  hasReceived(device, sent) &&
  (device.client?.conversations() ?? [])
    .filter(({ id }) => world.consent.lineage(id).includes(sent.convo))
    .every(({ id }) => device.gaps(id).every(gap => gap.reason === 'newDevice'))

/** After a restore, a change of an earlier message lasts only if its device could repeat it. */
export function isLasting(world: World, { by, target }: Amendment): boolean {
  if (!world.ledger.causes.some(cause => cause.kind === 'restore' && cause.to > target.from)) return true
  const forgot = world.ledger.causes.some(cause => cause.kind === 'rollback' && cause.device === by.name)
  return !by.retired && !forgot && isMemberSince(world, by, target) && !world.groups.get(target.convo)?.replaced
}

/** An interrupted deletion stays in the outbox, and its author may have been out of the group when its turn came. */
function mayLeaveCiphertext(world: World, { mayBeLate, refused, by, target }: Amendment): boolean {
  return mayBeLate ?? (!refused && by.account.name === target.account && !isMemberSince(world, by, target))
}

/** Repeated and held messages appear late, so the devices of one account can disagree on whose change was last. */
function mayDifferInOrder(world: World, amendments: Amendment[]): boolean {
  const { failedLookups } = world.ledger
  const edits = amendments.filter(a => a.kind === 'edit')
  const reordered =
    edits.some(({ target }) => world.ledger.setbacks({ from: target.from, to: Infinity }).length > 0) ||
    edits.some(({ target }) => failedLookups.some(({ account, to }) => account === target.account && to > target.from))
  return reordered && world.ledger.excuses.allows('editOrder') && new Set(edits.map(a => a.by)).size > 1
}

function* compare(world: World, sent: Sent, views: Shown[], amendments: Amendment[]): Generator<string> {
  const describe = ({ entry: { text, edited, deleted, reactions, replyTo, files } }: Shown, withReactions: boolean) =>
    JSON.stringify([
      mayDifferInOrder(world, amendments) || text,
      { edited, deleted, replyTo: replyTo?.id, files: files.map(file => file.name) },
      withReactions && reactions.map(({ emoji, senders }) => [emoji, ...[...senders].sort()]),
    ])
  const [first, ...others] = views.toSorted((a, b) => Number(isCopy(a)) - Number(isCopy(b)))
  for (const other of others) {
    const editOrder = other.entry.text !== first?.entry.text && mayDifferInOrder(world, amendments)
    world.ledger.excuses.any(`${sent.text} ${other.device.name}`, { editOrder })
    if (!first) continue
    const [expected, found] = [describe(first, !isCopy(other)), describe(other, !isCopy(other))]
    if (found !== expected)
      yield `${sent.text} is ${expected} on ${first.device.name}, but ${found} on ${other.device.name}`
  }
}

function* checkEffects(sent: Sent, view: Shown, lasting: Amendment[], all: Amendment[]): Generator<string> {
  const { device, entry } = view
  const lacks = (what: string) => `${device.name} shows ${sent.text} without ${what}`
  if (entry.deleted && !sent.withdrawn) yield lacks('its content')
  if (entry.deleted) return
  if (entry.replyTo?.id !== sent.draft?.replyTo) yield lacks('the message that it answers')
  if (entry.files.length !== (sent.draft?.files?.length ?? 0)) yield lacks('its file')
  for (const { kind, by } of lasting) {
    if (kind === 'react' && isCopy(view)) continue
    const undone = all.some(a => a.kind === 'unreact' && a.by.account === by.account)
    const hasReaction = entry.reactions.some(({ senders }) => senders.includes(by.account.did))
    if (kind === 'delete' || (kind === 'edit' && !entry.edited) || (kind === 'react' && !undone && !hasReaction))
      yield lacks(`the effect of ${kind} by ${by.name}`)
  }
}

function* checkStores(world: World, sent: Sent, shown: Shown[]): Generator<string> {
  const mustLack =
    sent.draft?.expiresIn === undefined
      ? shown.flatMap(view => (view.entry.deleted ? [view.device] : []))
      : world.remaining
  for (const { name, values } of mustLack) {
    // After a rollback or an expiry, a device may not know that it has sent the message. Then the user decides.
    const mayHaveFailed =
      name === sent.device &&
      (world.ledger.causes.some(cause => cause.kind === 'rollback' && cause.device === name) ||
        shown.some(({ device, entry }) => device.name === name && entry.error?.code === 'OutcomeUnknown'))
    for (const key of recordsWith(values, sent.text)) {
      if (mayHaveFailed && key.includes('/f.')) continue
      yield `${name} still has ${sent.text} in the record ${key}`
    }
  }
}

async function checkServer(world: World, sent: Sent): Promise<string[]> {
  type Page = { messages: { seq: number; createdAt: string }[] }
  const reader = world.remaining.find(device => isMemberSince(world, device, sent))
  const problems: string[] = []
  for (const seq of reader ? sent.seqs : []) {
    const query = { convoId: sent.convo, sinceSeq: seq - 1, limit: 1, markRead: false }
    const [entry] = (await world.cluster.call<Page>(reader?.account.did ?? '', 'getMessages', query)).messages
    if (entry?.seq === seq && sent.times?.has(entry.createdAt)) problems.push(`the server still has ${sent.text}`)
  }
  return problems
}

/** A file goes with its message, and a restore can lose it. */
async function checkFiles(world: World, sent: Sent, views: Shown[]): Promise<string[]> {
  const expired = world.ledger.causes.some(cause => cause.kind === 'expiry' && cause.convo === sent.convo)
  const mayBeGone = expired || world.wasRestored || sent.withdrawn === true
  const problems: string[] = []
  for (const { device, chat, entry } of views) {
    for (const file of entry.files) {
      const content = await chat.download(file).then(blob => blob.text(), codeOf)
      if (content !== file.name && !(mayBeGone && content === 'UploadNotFound'))
        problems.push(`${device.name} cannot download the file of ${sent.text}: ${content}`)
    }
  }
  return problems
}
