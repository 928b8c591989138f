// The entry point @catbird/client/push. See docs/push.md.
import { CatbirdError } from './base/errors.js'
import { showsMention } from './content/mentions.js'
import { checkOptions, trim } from './model/input.js'
import type { UnverifiedMessage } from './model/preview.js'
import type { Custom, MessageSummary, Options } from './model/types.js'
import { noteDeletion } from './push/carried.js'
import { findHandle, findName } from './push/handle.js'
import { parsePush, type Push } from './push/payload.js'
import { previewOf } from './push/preview.js'
import { PushStore } from './push/pushstore.js'
import { Reader, type Missing, type Pushed, type Wanted } from './push/reader.js'
import { startSession } from './push/upkeep.js'
import { DEFAULT_TIMEOUT_MS, visit } from './push/visit.js'

export { decryptPush, newPushReceiver, type PushReceiver } from './push/encryption.js'
export { findOutdated, resubscribePush } from './push/upkeep.js'
export { readGroupName, readPerson } from './push/names.js'
export { parsePush, type Push } from './push/payload.js'

const HANDLE_MS = 3000
/** How long a notification waits for a session that the server has asked for. */
const SESSION_MS = 3000

/** The fields of the server's webhook that name a message. Push services often turn `seq` into a string. */
export interface PushFields {
  convoId: string
  seq: number | string
}

export interface NotifiedMessage extends MessageSummary {
  convoId: string
  /** The name of the conversation, which may be empty. */
  name: string
  sender: string
  /** The whole text. */
  text: string
  custom?: Custom
  /** When the message disappears. A closed app cannot withdraw a notification, so consider leaving the text out. */
  expiresAt?: string
}

/** What to show for a Web Push. */
export interface PushContent extends NotifiedMessage {
  direct: boolean
  /** Whether the account has yet to accept. Then `sender` is the inviter, and no field is verified. */
  invitation: boolean
  /** For a direct invitation, its first message. Nothing proves who has written it, so `text` stays empty. */
  unverified?: UnverifiedMessage
  /** For a direct invitation from a verified member of an accepted group, the name of that group. */
  sharedGroup?: string
  /** For a push of the kind `request`, how many people ask to join. Then only `convoId` and `name` have a meaning. */
  requests?: number
  /** Set if the invitation needed no answer, and has no message yet. Only `convoId` and `name` then apply. */
  joined?: true
  /** Set if a message was deleted or edited, and no unread one remains. Make no sound. Only `convoId` then applies. */
  deleted?: true
  /** Set if this is not the message that the push names. Use these values instead of the push's. */
  latest?: Pick<Push, 'seq' | 'unread'>
  /** The verified handle of `sender`, if it was found in time. */
  handle?: string
  /** The display name of `sender`. It needs the option `pushStore`. Anybody can choose any name. */
  displayName?: string
  /** The account has since read or muted the conversation. Make no sound, and do not trust the push's badge. */
  settled?: true
  /** Set if a mention notifies despite a mute. Pass its notification to findOutdated() with the kind `mention`. */
  passesMute?: true
}

/**
 * Like readNotification, for the result of parsePush. It also describes invitations, for which it contacts only the
 * server. It resolves to undefined for a push to another account, and for a test push. With `maxSize`, a push about a
 * deletion, or one whose message is deleted, gives the latest unread message or `deleted`.
 */
export async function readPush(
  options: Options,
  push: Push,
  { timeoutMs = DEFAULT_TIMEOUT_MS }: { timeoutMs?: number } = {},
): Promise<PushContent | undefined> {
  options = checkOptions(options)
  const checked = parsePush(push)
  if (!checked) throw new CatbirdError('InvalidRequest', 'push must be a result of parsePush')
  if (checked.did !== options.did || checked.kind === 'test') return undefined
  const [content] = await Promise.all([
    describe(options, checked, timeoutMs),
    // A failure is ignored, because the next push asks for a session again.
    checked.newSession && startSession(options, checked, Math.min(SESSION_MS, timeoutMs)).catch(() => undefined),
  ])
  return content
}

const deletedIn = (convoId: string): PushContent => ({
  convoId,
  name: '',
  direct: false,
  invitation: false,
  sender: '',
  text: '',
  files: 0,
  deleted: true,
})

/** Reads what the push names. If that is deleted, it reads the latest unread message instead. */
async function readRemaining(options: Options, push: Push, timeoutMs: number): Promise<PushContent | undefined> {
  const deadline = performance.now() + timeoutMs
  const { kind, convoId, unread, at } = push
  const wanted = kind === 'request' ? 'name' : kind === 'invitation' ? 'invitation' : 'messageOrInvitation'
  const named =
    kind === 'deletion'
      ? await noteDeletion(push, PushStore.of(options)).then(() => ({ unread }))
      : await readContent(options, push, wanted, timeoutMs)
  if (!named || 'convoId' in named) return named
  // Only a subscription with maxSize has asked to learn of deletions.
  if (at === undefined) return undefined
  const left = Math.max(deadline - performance.now(), 1)
  const latest = named.unread > 0 ? await readContent(options, { convoId, seq: 0, at }, 'unread', left) : named
  if (!latest || 'convoId' in latest) return latest
  return latest.unread === 0 ? deletedIn(convoId) : undefined
}

async function describe(options: Options, push: Push, timeoutMs: number): Promise<PushContent | undefined> {
  const deadline = performance.now() + timeoutMs
  const content = await readRemaining(options, push, timeoutMs)
  if (push.kind === 'request') return content && { ...content, requests: push.unread }
  // The lookup of a handle contacts its domain, which would tell an inviter the user's address.
  if (!content?.sender || (content.invitation && content.sharedGroup === undefined)) return content
  const left = Math.min(HANDLE_MS, deadline - performance.now())
  const { settled, passesMute, ...rest } = content
  const [handle, displayName, own] = await Promise.all([
    findHandle(options, content.sender, left),
    findName(options, content.sender, left),
    passesMute && findHandle(options, options.did, left),
  ])
  const rings = passesMute && showsMention(content, { did: options.did, handle: own })
  return {
    ...rest,
    ...(rings ? { passesMute } : settled && { settled }),
    ...(handle !== undefined && { handle }),
    ...(displayName && { displayName }),
  }
}

/**
 * Decrypts the message that a webhook's notification names, whether or not the app is running. It marks nothing as
 * read, and resolves to undefined if there is nothing to show. Throws TimedOut after 20 seconds or `timeoutMs`.
 */
export async function readNotification(
  options: Options,
  fields: PushFields,
  { timeoutMs = DEFAULT_TIMEOUT_MS }: { timeoutMs?: number } = {},
): Promise<NotifiedMessage | undefined> {
  const content = await readContent(checkOptions(options), checkFields(fields), 'message', timeoutMs)
  if (!content || !('convoId' in content)) return undefined
  const { direct: _direct, invitation: _invitation, settled: _settled, passesMute: _passes, ...message } = content
  return message
}

async function readContent(
  options: Options,
  push: Pushed,
  wanted: Wanted,
  timeoutMs: number,
): Promise<PushContent | Missing | undefined> {
  const { convoId, seq } = push
  return visit(
    options,
    { timeoutMs, pushes: push.at === undefined ? 1 : 0 },
    async ({ api, lifetime, store, pushStore }) => {
      const found = await new Reader(options, api, lifetime, push, wanted, pushStore).find(store)
      if (!found || !('info' in found)) return found
      const about = { convoId, name: found.info.name, direct: found.info.direct }
      if ('inviter' in found) {
        const { inviter: sender, first: unverified, sharedGroup } = found
        const known = { ...(unverified && { unverified }), ...(sharedGroup !== undefined && { sharedGroup }) }
        return { ...about, invitation: true, sender, text: '', files: 0, ...known }
      }
      if (!('item' in found))
        return { ...about, invitation: false, sender: '', text: '', files: 0, ...(found.joined && { joined: true }) }
      const preview = previewOf(found, convoId, api.session.now())
      const settled = found.settled && { settled: true as const }
      // This is provisional: describe() still checks that the text shows the mention.
      const listed = found.awaitsMention && preview?.mentions?.includes(options.did) && { passesMute: true as const }
      const { item, unread } = found
      const latest = item.seq > seq && { latest: { seq: item.seq, unread } }
      return (
        preview && { ...about, invitation: false, sender: item.sender, ...preview, ...settled, ...listed, ...latest }
      )
    },
  )
}

function checkFields(fields: unknown): { convoId: string; seq: number } {
  const given = Object(fields) as Record<string, unknown>
  const convoId = typeof given.convoId === 'string' ? trim(given.convoId) : ''
  const seq = typeof given.seq === 'string' && /^\d+$/.test(trim(given.seq)) ? Number(trim(given.seq)) : given.seq
  if (convoId === '' || typeof seq !== 'number' || !Number.isSafeInteger(seq) || seq < 0)
    throw new CatbirdError('InvalidRequest', 'a notification needs the convoId and the seq from the webhook')
  return { convoId, seq }
}
