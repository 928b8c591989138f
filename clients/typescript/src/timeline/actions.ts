// Turns what the user does with a message into changes for the outbox.
import type { Context } from '../account/context.js'
import { MAX_ATTEMPTS } from '../api/api.js'
import { CatbirdError } from '../base/errors.js'
import { Missed } from '../catchup/missed.js'
import { compose, composeDeletion, composeMessage, type Composed, type Draft } from '../content/compose.js'
import { emojiKey, markOf } from '../content/emoji.js'
import { nextOrder, sameSource, type MessageRow, type Source } from '../content/fold.js'
import type { Step } from '../content/kind.js'
import { meaningOf } from '../content/meaning.js'
import { pickContent } from '../content/message.js'
import {
  decodeContent,
  Disposition,
  textPart,
  withOrder,
  withTargetAuthor,
  withUndone,
  type Content,
} from '../content/mimi.js'
import { STAGED_MS } from '../files/files.js'
import { unsentUrl, uploadOf } from '../files/ref.js'
import type { LogEntry } from '../model/changes.js'
import type { Attachment } from '../model/types.js'
import { deleteIfAllowed } from '../receive/erasures.js'
import { possibleIds } from '../state/renames.js'
import type { Outgoing, Queued } from '../state/snapshot.js'
import type { Scrollback } from '../messages/scrollback.js'
import { otherIds } from '../messages/indexer.js'
import type { Action } from './types.js'
import type { Message, View } from './view.js'

const notAllowed = (message: string) => new CatbirdError('NotAuthorized', message)

const isClosed = () => new CatbirdError('InvalidRequest', 'the message is not an open poll: it is closed')

export const notFound = (id: string) => new CatbirdError('MessageNotFound', `this device has no message ${id}`)

const entryOf = (owner: Scrollback, { convoId = owner.id, seq, at }: Source) => ({ convoId, seq, createdAt: at })

/** Returns the log entries of these versions of a message in `owner`, for a deletion that is sent in `scrollback`. */
async function entriesOf(scrollback: Scrollback, owner: Scrollback, sources: Source[]) {
  const sent = sources.filter(source => source.queued === undefined)
  const here = sent.filter(source => owner.holderOf(source) === scrollback && source.offset === undefined)
  const erasesElsewhere: LogEntry[] = []
  for (const source of sent.filter(source => !here.includes(source))) {
    const entry = entryOf(owner, source)
    const marks = (await owner.holderOf(source)?.contents.marksOf(source)) ?? [entry]
    erasesElsewhere.push(...marks.map(mark => ({ ...entry, ...mark })))
  }
  return { erases: here.map(source => source.position), erasesElsewhere }
}

const idsIfSent = ({ did, id }: Scrollback, change: Outgoing) =>
  change.mayRepeatSince === undefined ? [] : possibleIds(change, did, id)

export const versionsOf = ({ source, edits = [] }: MessageRow) => [source, ...edits]

/** Returns the messages for an action, or none if it is already done. `now` must not be ahead of the server. */
export async function plan(
  scrollback: Scrollback,
  view: View,
  message: Message,
  action: Action,
  now: number,
  // The order comes from the device's own clock, so that the server cannot influence it.
  order = nextOrder(message.row, scrollback.did, Date.now()),
): Promise<Composed[]> {
  const { owner, row, change } = message
  const author = { did: scrollback.did, convoId: scrollback.id }
  const isOwn = row.sender === author.did
  if (row.erased) {
    if (action.kind === 'delete' || action.kind === 'unreact') return []
    throw notFound(row.id)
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
  const deletion = async (replaces: string, sources: Source[], fields?: Pick<Content, 'inReplyTo' | 'extensions'>) =>
    composeDeletion(author, { replaces, ...fields }, await entriesOf(scrollback, owner, sources))
  const reaction = (emoji: string) => {
    const part = textPart(emoji, Disposition.reaction)
    const extensions = withTargetAuthor(row.sender, withOrder(order))
    return compose(author, { inReplyTo: row.id, part, extensions }, { expiresIn })
  }
  const edit = { replaces: row.id, order, sent: change ? undefined : Date.parse(row.source.at) }
  const isAdmin = [scrollback, owner].every(({ state }) => state.current.info.admins.includes(author.did))

  switch (action.kind) {
    case 'edit': {
      if (!isOwn) throw notAllowed('only the author can edit a message')
      const before = pickContent(await view.contentOf(message))
      const { text, custom = before.custom, mentions = before.mentions ?? [] } = action
      const isSame = JSON.stringify([custom, mentions]) === JSON.stringify([before.custom, before.mentions ?? []])
      if (text === before.text && isSame) return []
      if ((await view.stateOf(message))?.thread.closing) throw isClosed()
      const composed = composeMessage(
        author,
        { ...before, text, custom, mentions, ...(await replyIn(view, row)), expiresIn },
        edit,
      )
      // An edit gets a proof only if its message has one. A newcomer's device keeps an edit with a proof, because it
      // expects the message in a share.
      const isShareable =
        owner === scrollback && (change ? change.shareable : (await owner.contents.read(row.source))?.proof)
      return [isShareable ? composed : unshareable(composed)]
    }
    case 'delete': {
      if (!isOwn && !isAdmin) throw notAllowed('only the author or an admin can delete a message')
      const others = change ? idsIfSent(owner, change).filter(id => id !== row.id) : await otherIds(owner, row)
      return Promise.all([deletion(row.id, versionsOf(row)), ...others.map(id => deletion(id, []))])
    }
    case 'react':
      return reactionsWith(action.emoji).length > 0 ? [] : [reaction(action.emoji)]
    case 'unreact': {
      const fields = { inReplyTo: row.id, extensions: withUndone(order, markOf(row.id, action.emoji)) }
      return Promise.all(reactionsWith(action.emoji).map(({ id, source }) => deletion(id, [source], fields)))
    }
    case 'retry':
    case 'discard':
      return []
    default: {
      const folded = await view.stateOf(message)
      if (!folded) throw new CatbirdError('InvalidRequest', 'the message is not an open poll')
      if (folded.thread.closing) throw isClosed()
      const hasAll =
        action.hasReadAll &&
        !message.pendingChange &&
        (change ?? (await new Missed(scrollback).hasAllReactions(owner, row)))
      const complete = hasAll ? { asOf: scrollback.snapshot.anchor?.createdAt } : undefined
      const composer = { ...folded.thread, self: author.did, text: (await view.contentOf(message)).text, complete }
      const take = async (step: Step): Promise<Composed[]> => {
        const { target } = action
        if (step.kind === 'react') return [reaction(step.emoji)]
        if (step.kind !== 'close') return plan(scrollback, view, message, { ...step, target }, now, order)
        if (isOwn) return plan(scrollback, view, message, { ...step, kind: 'edit', target }, now, order)
        if (!isAdmin || composer.members.includes(row.sender))
          throw notAllowed('only the author can close a poll, or an admin once the author has left')
        return [unshareable(composeMessage(author, { ...step, expiresIn }, edit))]
      }
      return (await Promise.all(folded.kind.compose(action, folded.state, composer).map(take))).flat()
    }
  }
}

const replyIn = async (view: View, { replyTo }: MessageRow) => ({
  replyTo,
  repliesTo: replyTo && (await view.find(replyTo))?.row.sender,
})

const unshareable = ({ data, typed }: Composed): Composed => ({ data, typed: { ...typed, unshareable: true } })

/** Returns the deletions of the account's reactions that it has since taken back or replaced on another device. */
export async function withdrawOverruled(scrollback: Scrollback, view: View, message: Message): Promise<Composed[]> {
  const { owner, row } = message
  const { kind, state } = (await view.stateOf(message)) ?? {}
  const own = row.reactions?.filter(({ sender }) => sender === scrollback.did) ?? []
  const deletions: Composed[] = []
  for (const { id, emoji = '', source } of own) {
    const rivals = kind?.rivalsOf?.(state, emoji) ?? [emoji]
    const marks = rivals.map(rival => markOf(row.id, rival))
    const isLater = (order = 0) => order > (source.signed?.order ?? Infinity)
    const isOverruled =
      row.undone?.some(([mark, order]) => marks.includes(mark) && isLater(order)) === true ||
      own.some(other => marks.includes(markOf(row.id, other.emoji)) && isLater(other.source.signed?.order))
    if (!isOverruled || source.queued !== undefined) continue
    const fields = { replaces: id, inReplyTo: row.id }
    const author = { did: scrollback.did, convoId: scrollback.id }
    deletions.push(composeDeletion(author, fields, await entriesOf(scrollback, owner, [source])))
  }
  return deletions
}

/** Reports whether a change in the outbox does the same kind of thing to the same message. */
export function isSameAction(change: Queued, action: Action): change is Extract<Queued, { kind: 'send' }> {
  if (change.kind !== 'send' || !change.typed) return false
  const { kind, target } = meaningOf({ data: change.data, typed: true, createdAt: '' })
  const isAbout = decodeContent(change.data).inReplyTo === action.target
  switch (action.kind) {
    case 'edit':
      return kind === 'edit' && target === action.target
    case 'delete':
      return kind === 'deletion' && target === action.target
    case 'react':
      return kind === 'reaction' && isAbout
    case 'unreact':
      return kind === 'deletion' && isAbout
    default:
      return kind !== 'message' && isAbout
  }
}

/** Composes an unsent message anew for `scrollback`, which is its conversation or a successor, with `edit` applied. */
export async function carryOver(
  scrollback: Scrollback,
  view: View,
  message: Message,
  edit?: Pick<Draft, 'text' | 'custom' | 'mentions'>,
): Promise<Composed> {
  const content = await view.contentOf(message)
  const files: Attachment[] = []
  for (const file of content.files)
    files.push(message.owner === scrollback ? file : await restageFile(scrollback, file))
  const { row, change } = message
  const draft = {
    ...pickContent(content),
    ...(edit && { text: edit.text ?? content.text, custom: edit.custom ?? content.custom, forwarded: false }),
    mentions: edit?.mentions ?? content.mentions,
    files,
    ...(await replyIn(view, row)),
    expiresIn: change?.typed?.expiresIn,
  }
  return composeMessage({ did: scrollback.did, convoId: scrollback.id }, draft)
}

/** An upload belongs to one conversation, so the successor needs its own. */
async function restageFile({ id, files }: Scrollback, file: Attachment): Promise<Attachment> {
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
