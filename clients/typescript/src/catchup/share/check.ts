// Decides what a device keeps of a share. Every field of the result follows from what an author has signed.
import { idOf, meaningOf, type Meaning } from '../../content/meaning.js'
import { contentOf, namesAuthor } from '../../content/mimi.js'
import type { DeviceKey, Engine } from '../../mls/engine.js'
import { mayHaveProof, openProof } from '../../protection/proof.js'
import type { Item } from '../../state/snapshot.js'
import type { Signed, Thread } from './file.js'

/** What the checks need from the receiving device. Each function returns undefined if the answer is unknown for now. */
export interface Receiver {
  engine: Engine
  convoId: string
  sharedBy: string
  /** When the device has joined the group, in milliseconds. */
  joinedAt: number
  /** When the server has stored the message that announces the share. No entry can be later. */
  sharedAt: number
  isInRoster(did: string): boolean | undefined
  /** Reports whether the device holds messages of the account, among which may be an edit or a deletion. */
  holds(did: string): boolean
  /** Reports whether the key is current or retired. */
  isGenuine(key: DeviceKey): Promise<boolean | undefined>
}

/** A message with its edit and its reactions. The message has no data if the share has left out its first version. */
export interface Checked extends Omit<Thread, 'entries'> {
  id: string
  items: Item[]
}

type Verdict = { id: string; item: Item; meaning: Meaning } | 'stranger' | 'invalid' | 'undecided'

const LEFT_OUT: Meaning = { kind: 'message', text: '', files: [] }

const meaningIn = ({ data }: Signed) => meaningOf({ data, typed: true, createdAt: new Date(0).toISOString() })

export const isEdit = (entry: Signed) => meaningIn(entry).kind === 'edit'

/** `leftOut` is the id of a first version that the share has only the proof of. */
async function checkEntry(receiver: Receiver, { author, proof, data }: Signed, leftOut?: string): Promise<Verdict> {
  const { engine, convoId, sharedBy, joinedAt, sharedAt } = receiver
  // Membership is checked before the key's lookup, so that no stranger's host learns the device's IP address.
  const isMember = receiver.isInRoster(author.did)
  if (!isMember) return isMember === undefined ? 'undecided' : 'stranger'
  const raw = { sender: author.did, data, typed: true, createdAt: new Date(0).toISOString() } as const
  const meaning = leftOut ? LEFT_OUT : meaningOf(raw, 0)
  if (!leftOut && (!mayHaveProof(meaning) || !namesAuthor(contentOf(data), author.did, convoId))) return 'invalid'
  const id = leftOut ?? idOf(raw, convoId)
  const time = await openProof(engine, author, id, proof)
  if (time === undefined) return 'invalid'
  // A message from after the join is rejected, but a later edit or vote is accepted. The device may never read those in
  // the log, because they can be in a gap, or their author's clock can be ahead.
  if (time > joinedAt && meaning.kind === 'message') return 'invalid'
  const isGenuine = await receiver.isGenuine(author)
  if (!isGenuine) return isGenuine === undefined ? 'undecided' : 'invalid'
  if (receiver.holds(author.did)) return 'undecided'
  const createdAt = new Date(Math.min(time, sharedAt)).toISOString()
  const signed = { createdAt, proof: { key: author.signatureKey, bytes: proof } }
  return { id, meaning, item: { ...raw, ...signed, seq: 0, deviceId: author.deviceId, sharedBy } }
}

/** Returns the threads that pass the checks. If `isDecided` is false, a later attempt may keep more of them. */
export async function checkThreads(receiver: Receiver, threads: Thread[]) {
  let isDecided = true
  const check = async ({ entries, ...claims }: Thread): Promise<Checked[]> => {
    const edit = entries.find(isEdit)
    const leftOut = edit && entries[0]?.data.length === 0 ? meaningIn(edit).target : undefined
    const verdicts = await Promise.all(entries.map((entry, i) => checkEntry(receiver, entry, i ? undefined : leftOut)))
    if (verdicts.includes('undecided')) isDecided = false
    const [first] = verdicts
    if (typeof first !== 'object' || first.meaning.kind !== 'message') return []
    if (entries.some(entry => isEdit(entry) && entry.author.did !== first.item.sender)) return []
    const checked = { id: first.id, items: [first.item], ...claims }
    for (const [i, entry] of entries.entries()) {
      const verdict = verdicts[i]
      if (i === 0 || verdict === 'stranger') continue
      if (typeof verdict === 'object' && verdict.meaning.target === first.id) checked.items.push(verdict.item)
      // Without its edit, the message would show a text that its author has taken back.
      else if (isEdit(entry)) return []
      else checked.hasAllVotes = false
    }
    return [checked]
  }
  const kept = (await Promise.all(threads.map(check))).flat()
  return { kept, isDecided }
}
