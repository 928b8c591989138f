// Turns what the user does with a message into changes for the outbox.
import type { Context } from '../account/context.js'
import { MAX_ATTEMPTS } from '../api/api.js'
import { CatbirdError } from '../base/errors.js'
import { compose, composeDeletion, composeMessage, emojiKey, type Composed, type Draft } from '../content/compose.js'
import { nextOrder, sameSource, type MessageRow, type Source } from '../content/fold.js'
import { meaningOf } from '../content/meaning.js'
import { pickContent } from '../content/message.js'
import { decodeContent, Disposition, textPart } from '../content/mimi.js'
import { checkOpen, closingOf, reactionsFor } from '../content/poll.js'
import { STAGED_MS } from '../files/files.js'
import { unsentUrl, uploadOf } from '../files/ref.js'
import type { LogEntry } from '../model/changes.js'
import type { Attachment } from '../model/types.js'
import { deleteIfAllowed } from '../receive/erasures.js'
import { possibleIds } from '../state/renames.js'
import type { Outgoing, Queued } from '../state/snapshot.js'
import type { History } from '../messages/history.js'
import { otherIds } from '../messages/indexer.js'
import type { Action } from './types.js'
import type { Message, View } from './view.js'
import { hasAllSince } from './votes.js'

const notAllowed = (message: string) => new CatbirdError('NotAuthorized', message)

export const notFound = (id: string) => new CatbirdError('MessageNotFound', `this device has no message ${id}`)

const entryOf = (owner: History, { convoId = owner.id, seq, at }: Source) => ({ convoId, seq, createdAt: at })

/** Returns the log entries of these versions of a message in `owner`, for a deletion that is sent in `history`. */
async function entriesOf(history: History, owner: History, sources: Source[]) {
  const sent = sources.filter(source => source.queued === undefined)
  const here = sent.filter(source => owner.holderOf(source) === history && source.offset === undefined)
  const erasesElsewhere: LogEntry[] = []
  for (const source of sent.filter(source => !here.includes(source))) {
    const entry = entryOf(owner, source)
    const marks = (await owner.holderOf(source)?.contents.marksOf(source)) ?? [entry]
    erasesElsewhere.push(...marks.map(mark => ({ ...entry, ...mark })))
  }
  return { erases: here.map(source => source.position), erasesElsewhere }
}

const idsIfSent = ({ did, id }: History, change: Outgoing) =>
  change.mayRepeatSince === undefined ? [] : possibleIds(change, did, id)

export const versionsOf = ({ source, edits = [] }: MessageRow) => [source, ...edits]

/** Returns the messages for an action, or none if it is already done. `now` must not be ahead of the server. */
export async function plan(
  history: History,
  view: View,
  message: Message,
  action: Action,
  now: number,
): Promise<Composed[]> {
  const { owner, row, change } = message
  const author = { did: history.did, convoId: history.id }
  const isOwn = row.sender === author.did
  if (row.erased) {
    if (['edit', 'react', 'vote', 'close'].includes(action.kind)) throw notFound(row.id)
    return []
  }
  const secondsUntil = (time: number) =>
    Math.max(1, Math.ceil((time - Math.max(now, Date.parse(row.source.at))) / 1000))
  // What refers to a disappearing message must not outlast it on the server.
  const left = row.expiresAt === undefined ? undefined : secondsUntil(row.expiresAt)
  const expiresIn = left ?? change?.typed?.expiresIn
  const reactionsWith = (emoji: string) =>
    (row.reactions ?? []).filter(
      other => other.sender === author.did && emojiKey(other.emoji ?? '') === emojiKey(emoji),
    )
  const deletion = async (replaces: string, sources: Source[], inReplyTo?: string) =>
    composeDeletion(author, { replaces, inReplyTo }, await entriesOf(history, owner, sources))

  switch (action.kind) {
    case 'edit': {
      if (!isOwn) throw notAllowed('only the author can edit a message')
      const before = pickContent(await view.contentOf(message))
      const { text, custom = before.custom, mentions = before.mentions ?? [] } = action
      const isSame = JSON.stringify([custom, mentions]) === JSON.stringify([before.custom, before.mentions ?? []])
      if (text === before.text && isSame) return []
      const poll = await view.pollOf(message)
      if (poll) checkOpen(poll)
      // The order comes from the device's own clock, so that the server cannot influence it.
      const edit = {
        replaces: row.id,
        order: nextOrder(row, Date.now()),
        sent: change ? undefined : Date.parse(row.source.at),
      }
      const composed = composeMessage(
        author,
        { ...before, text, custom, mentions, replyTo: row.replyTo, expiresIn },
        edit,
      )
      // An edit gets a proof only if its message has one. A newcomer's device keeps an edit with a proof, because it
      // expects the message in a share.
      const isShareable =
        owner === history && (change ? change.shareable : (await owner.contents.read(row.source))?.proof)
      return [isShareable ? composed : { ...composed, typed: { ...composed.typed, unshareable: true } }]
    }
    case 'delete': {
      if (!isOwn && ![history, owner].every(({ state }) => state.current.info.admins.includes(author.did)))
        throw notAllowed('only the author or an admin can delete a message')
      const others = change ? idsIfSent(owner, change).filter(id => id !== row.id) : await otherIds(owner, row)
      return Promise.all([deletion(row.id, versionsOf(row)), ...others.map(id => deletion(id, []))])
    }
    case 'react': {
      if (reactionsWith(action.emoji).length > 0) return []
      const part = textPart(action.emoji, Disposition.reaction)
      return [compose(author, { inReplyTo: row.id, part }, { silent: true, expiresIn })]
    }
    case 'unreact':
      return Promise.all(reactionsWith(action.emoji).map(({ id, source }) => deletion(id, [source], row.id)))
    case 'vote': {
      const steps = reactionsFor(checkOpen(await view.pollOf(message)), author.did, action)
      const planned = steps.map(step => plan(history, view, message, { ...step, target: action.target }, now))
      return (await Promise.all(planned)).flat()
    }
    case 'close': {
      const poll = checkOpen(await view.pollOf(message))
      const hasAll = action.hasReadAll && !message.pendingChange && (await hasAllSince(history, message))
      const { text } = await view.contentOf(message)
      const { anchor, info } = history.snapshot
      const votes = hasAll ? { ...row, asOf: anchor?.createdAt } : undefined
      const closing = closingOf(text, poll, action.heading, info.members, votes)
      return plan(history, view, message, { kind: 'edit', target: action.target, ...closing }, now)
    }
    default:
      return []
  }
}

/** Reports whether a change in the outbox does the same kind of thing to the same message. */
export function isSameAction(change: Queued, action: Action): change is Extract<Queued, { kind: 'send' }> {
  if (change.kind !== 'send' || !change.typed) return false
  const { kind, target } = meaningOf({ data: change.data, typed: true, createdAt: '' })
  if (action.kind === 'vote') return kind !== 'message' && decodeContent(change.data).inReplyTo === action.target
  if (action.kind === 'unreact') return kind === 'deletion' && decodeContent(change.data).inReplyTo === action.target
  const wanted = action.kind === 'delete' ? 'deletion' : action.kind === 'react' ? 'reaction' : action.kind
  return kind === wanted && target === action.target
}

/** Composes an unsent message anew for `history`, which is its conversation or a successor, with `edit` applied. */
export async function carryOver(
  history: History,
  view: View,
  message: Message,
  edit?: Pick<Draft, 'text' | 'custom' | 'mentions'>,
): Promise<Composed> {
  const content = await view.contentOf(message)
  const files: Attachment[] = []
  for (const file of content.files) files.push(message.owner === history ? file : await restageFile(history, file))
  const { row, change } = message
  const draft = {
    ...pickContent(content),
    ...(edit && { text: edit.text ?? content.text, custom: edit.custom ?? content.custom, forwarded: false }),
    mentions: edit?.mentions ?? content.mentions,
    files,
    replyTo: row.replyTo,
    expiresIn: change?.typed?.expiresIn,
  }
  return composeMessage({ did: history.did, convoId: history.id }, draft)
}

/** An upload belongs to one conversation, so the successor needs its own. */
async function restageFile({ id, files }: History, file: Attachment): Promise<Attachment> {
  const original = uploadOf(file)
  if (!original || !(await files.readPiece(original, 0)))
    throw new CatbirdError('ConvoReplaced', 'the files belong to the replaced conversation: post them again')
  const staged = { ...original, convoId: id }
  await files.write(staged, files.sourceOf(original), STAGED_MS)
  return { ...file, url: unsentUrl(staged) }
}

/** Deletes the versions of a message that its deletion could not name, because they were still in the outbox. */
export async function eraseRest({ api }: Context, { owner, row }: Message, before: MessageRow): Promise<void> {
  for (const source of versionsOf(row))
    if (!versionsOf(before).some(named => sameSource(named, source)))
      await deleteIfAllowed(api, entryOf(owner, source), MAX_ATTEMPTS)
}
