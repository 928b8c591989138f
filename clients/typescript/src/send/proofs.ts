import { equal } from '../base/bytes.js'
import { idOf, meaningOf } from '../content/meaning.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { sharesHistory } from '../protection/extras.js'
import { mayHaveProof, signProof } from '../protection/proof.js'
import type { Queued } from '../state/snapshot.js'

/** Returns the proof for the header of a message that does not disappear. A repetition or a copy reuses the proof. */
export async function proofFor(context: TaskContext, change: Queued, copied?: { position: number }) {
  const { engine, messages, signer } = context
  const { state } = messages
  if (change.kind !== 'send') {
    const original = change.kind === 'resend' ? change : copied
    const proof = original && (await messages.read(original.position)).proof
    return proof && equal(proof.key, signer.signatureKey) ? proof.bytes : undefined
  }
  if (change.typed?.unshareable) return undefined
  const { anchor, info } = state.current
  const raw = { sender: signer.did, data: change.data, typed: true, createdAt: new Date(0).toISOString() } as const
  if (!change.typed || !change.shareable || !sharesHistory(info) || !mayHaveProof(meaningOf(raw, 0))) return undefined
  // The estimate of the server's clock lags. The time is raised so that an answer is not dated before its question.
  const time = Math.max(state.now(), anchor ? Date.parse(anchor.createdAt) + 1 : 0)
  return signProof(engine, signer, idOf(raw, state.id), time)
}
