// What the tests of shared history have in common.
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { totalsOf, type Conversation, type Options } from '@catbird/client'
import { Deferred } from '../../src/base/async.js'
import { randomId } from '../../src/base/bytes.js'
import { sealShare, type Signed, type Thread } from '../../src/catchup/share/file.js'
import { contentId, roomUri } from '../../src/content/mimi.js'
import { composePointer, pointerIn } from '../../src/content/pointer.js'
import { putBytes } from '../../src/files/transfer.js'
import type { Signer } from '../../src/mls/engine.js'
import { signProof } from '../../src/protection/proof.js'
import { copyableStore, identity, joined, open, type Client } from './clients.js'
import { entryWhere } from './files.js'
import { engine } from './mls.js'
import { when } from './timeline.js'

export const has = (chat: Conversation, text: string) => entryWhere(chat, entry => entry.text === text)

export async function club(t: TestContext, options: Partial<Options> = {}, history = true) {
  const [alice, bob] = await Promise.all([open(t, options), open(t)])
  const aliceChat = await alice.create({ name: 'Club', members: [bob.did], history })
  return { alice, bob, aliceChat, bobChat: await joined(bob, aliceChat.id), id: aliceChat.id }
}

/** Opens a new account. `hasEverStored` covers every write, also those that a later one has replaced. */
export async function openGuest(t: TestContext) {
  const written: Buffer[] = []
  class Watched extends Map<string, Uint8Array> {
    override set(key: string, value: Uint8Array) {
      written.push(Buffer.from(value))
      return super.set(key, value)
    }
  }
  const guest = await open(t, { store: copyableStore(new Watched()) })
  return { guest, hasEverStored: (text: string) => written.some(bytes => bytes.includes(text)) }
}

/** Waits until the device has stored `count` messages that announce a share, and returns whom they name. */
export async function pointers(chat: Conversation, count: number): Promise<string[][]> {
  const found: string[][] = []
  for await (const { data } of chat.messages({ signal: AbortSignal.timeout(60_000) })) {
    const pointer = pointerIn({ data, typed: true })
    if (pointer && found.push(pointer.to) === count) return found
  }
  return assert.fail(`only ${String(found.length)} shares`)
}

export async function hasTotals(chat: Conversation, id: string, totals: number[]): Promise<void> {
  const timeline = await chat.timeline({ around: id })
  const isShown = async () => {
    const poll = (await chat.entry(id))?.poll
    return poll && totalsOf(poll, await chat.hasAllVotes(id))?.totals.join() === totals.join()
  }
  let shown = false
  const done = new Deferred()
  const check = () => void isShown().then(yes => yes && ((shown = true), done.resolve()))
  timeline.subscribe(check)
  check()
  await Promise.race([done.promise, when(timeline, () => shown)])
  timeline.close()
}

export const idOf = ({ author, data }: Signed, convoId: string) => contentId(data, author.did, roomUri(convoId))

export async function signed(
  signer: Signer,
  convoId: string,
  { data }: { data: Uint8Array },
  time: number,
  id = contentId(data, signer.did, roomUri(convoId)),
): Promise<Signed> {
  const proof = await signProof(engine, signer, id, time)
  const { did, deviceId, signatureKey } = signer
  assert.ok(proof)
  return { author: { did, deviceId, signatureKey }, data, proof }
}

export const thread = (...entries: Signed[]): Thread => ({ entries, hasAllVotes: false })

/** Sends a share as a changed client would. */
export async function sendShare(from: Client, convoId: string, to: string[], threads: Thread[]): Promise<string> {
  const { bytes, key } = await sealShare({ seq: 0, threads })
  const uploadId = await putBytes(from.gateway, bytes, { convoId })
  const pointer = composePointer({ did: from.did, convoId }, { to, uploadId, size: bytes.length, key })
  await from.gateway.call('post', convoId, randomId(), pointer, false)
  return uploadId
}

/** Returns a key of the account that its repository has, but no group. */
export async function spareKey(did: string): Promise<Signer> {
  const signer = await engine.createSigner(did, 'spare')
  await identity.publish?.(signer)
  return signer
}
