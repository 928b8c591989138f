// A dishonest server. Requests go to the real one, but it never sees a GroupInfo, and so takes every conversation for
// plain and stores any commit. The test then writes to the log in the name of any account, and rewrites responses.
import type { TestContext } from 'node:test'
import { tsMls, type Commit, type Group, type Options, type Signer } from '@catbird/client'
import { fromBase64, fromUtf8, toBase64, toUtf8 } from '../../src/base/bytes.js'
import { encodeCharter } from '../../src/protection/extension.js'
import { cluster, identity, joined, methodOf, open } from './clients.js'
import { engine } from './mls.js'
import { withTrees } from './trees.js'
import { applyEdits, listingAll, type Edits } from './updates.js'

/** The prefix is no valid length, so the server never finds an extension by chance. */
const PREFIX = '////////'
export const hide = (groupInfo: string) => PREFIX + groupInfo

/** Opens a device that can commit through a Liar's fetch, which has no ratchet tree to add to a GroupInfo. */
export const openWithTrees = async (t: TestContext, options: Partial<Options> = {}) =>
  open(t, { engine: withTrees(await tsMls()), ...options })

export class Liar {
  /** Functions that change the response of a method in place. */
  readonly lies: Edits = {}

  readonly fetch: typeof fetch = async (url, given) => {
    const init = this.lies.getConvos ? listingAll(url, given) : given
    const input = init?.body ? JSON.parse(await new Response(init.body).text()) : undefined
    if (input?.groupInfo) input.groupInfo = hide(input.groupInfo)
    const response = await fetch(url, { ...init, body: input && JSON.stringify(input) })
    if (!response.ok) return response
    const body = await response.json()
    const method = methodOf(url)!
    if (method === 'getGroupInfo') body.groupInfo = body.groupInfo.slice(PREFIX.length)
    applyEdits(this.lies, url, body)
    return Response.json(body)
  }

  open(t: TestContext, options: Partial<Options> = {}) {
    return openWithTrees(t, { ...options, fetch: this.fetch })
  }

  /** Returns a protected conversation of Alice and Bob, and Mallory: a real account that works with the server. */
  static async start(t: TestContext, policy = {}, kind: 'group' | 'direct' = 'group') {
    const liar = new Liar()
    const founder = await liar.open(t)
    const [bob, accomplice] = await Promise.all([liar.open(t), open(t)])
    const { id } = await (kind === 'direct'
      ? founder.direct(bob.did)
      : founder.create({ name: 'Climbing', members: [bob.did], policy }))
    await Promise.all([founder.close(), accomplice.close()])
    const alice = await liar.open(t, founder.options)
    const mallory = await engine.createSigner(accomplice.did, accomplice.deviceId)
    await identity.publish!(mallory)
    const chats = { aliceChat: alice.conversation(id), bobChat: await joined(bob, id) }
    await chats.aliceChat.send('before')
    return { liar, alice, bob, mallory, id, ...chats }
  }
}

/** Makes an external commit for any key, as only the server and members can. */
export async function enter(signer: Signer, member: string, convoId: string): Promise<Commit> {
  const { groupInfo } = await cluster.call<{ groupInfo: string }>(member, 'getGroupInfo', { convoId })
  return engine.joinExternally(signer, fromBase64(groupInfo.slice(PREFIX.length)))
}

/** Stores a commit in the name of `member`. With `added`, the server also lists that account from then on. */
export async function store(
  member: string,
  convoId: string,
  commit: Pick<Commit, 'message' | 'groupInfo' | 'welcome'>,
  added?: string,
) {
  const input = { convoId, commit: toBase64(commit.message), groupInfo: hide(toBase64(commit.groupInfo)) }
  await cluster.call(member, added ? 'addMembers' : 'commit', { ...input, didList: added && [added] })
}

/** Stores a message of any leaf in the name of `member`. Returns its seq, and the group for the next one. */
export async function write(member: string, from: Group, text: string) {
  const { group, message } = await from.encrypt(toUtf8(text), new Uint8Array())
  const input = { convoId: group.id, epoch: group.epoch, ciphertext: { $bytes: toBase64(message) } }
  const { seq } = await cluster.call<{ seq: number }>(member, 'sendMessage', input)
  return { group, seq }
}

/** Returns a member's commit with a wrong membership tag, which no device can process. */
export const damaged = (commit: Commit): Commit => ({
  ...commit,
  message: commit.message.map((byte, i) => (i === commit.message.length - 1 ? byte ^ 1 : byte)),
})

/** Returns all texts in the log that the holder of `group` can decrypt. */
export async function readableWith(group: Group, member: string): Promise<string[]> {
  type Page = { messages: { ciphertext: { $bytes: string } }[] }
  const { messages } = await cluster.call<Page>(member, 'getMessages', { convoId: group.id, sinceSeq: 0, limit: 100 })
  const texts = []
  for (const { ciphertext } of messages) {
    const result = await group.process(fromBase64(ciphertext.$bytes)).catch(() => undefined)
    if (result && result.kind !== 'removed') group = result.group
    if (result?.kind === 'application') texts.push(fromUtf8(result.data))
  }
  return texts
}

/** Makes up a group with the conversation's id, in the given epoch, and with a key package of each account. */
export async function counterfeit(mallory: Signer, id: string, epoch: number, dids: string[], protect = true) {
  let group: Group = await engine.createGroup(mallory, id)
  while (group.epoch < epoch - 1) group = (await group.commit([], [])).group
  const packages = []
  for (const did of dids) {
    type Found = { keyPackages: { keyPackage: string }[] }
    const { keyPackages } = await cluster.call<Found>(mallory.did, 'getKeyPackages', { dids: did })
    packages.push(...keyPackages.map(k => fromBase64(k.keyPackage)))
  }
  const policy = { add: 'members', remove: 'admins', profile: 'admins' } as const
  const charter = encodeCharter({ admins: [dids[0]!], deviceless: [], policy, profileHash: '' })
  return group.commit(packages, [], { extension: protect ? charter : undefined, welcomeExtension: Uint8Array.of(1) })
}

/** Stores a commit that nobody can process, so that every device joins again from `groupInfo`. */
export async function forceRejoin(member: string, id: string, mallory: Signer, groupInfo: Uint8Array, added?: string) {
  const { message } = await enter(mallory, member, id)
  await store(member, id, { message: message.slice(0, 40), groupInfo }, added)
}

export const epochOf = async (did: string, convoId: string) =>
  (await cluster.call<{ currentEpoch: number }>(did, 'getEpoch', { convoId })).currentEpoch
