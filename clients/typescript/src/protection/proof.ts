// The author's signature of a message that members may share with newcomers. Pure. See docs/protocol.md.
import { fromHex } from '../base/bytes.js'
import { concat, Reader } from '../base/tls.js'
import { traitsOf } from '../content/kinds.js'
import type { Meaning } from '../content/meaning.js'
import type { DeviceKey, Engine, Signer } from '../mls/engine.js'

const LABEL = 'blue.catbird.mls.share'
const TIME_BYTES = 8

/** `bytes` are a time and a signature over the message's id and that time. `key` is the signature key. */
export interface Proof {
  key: Uint8Array
  bytes: Uint8Array
}

export const mayHaveProof = (meaning: Meaning) => traitsOf(meaning).mayBeShared === true && !meaning.expiresAt

export async function signProof(engine: Engine, signer: Signer, id: string, now: number) {
  const time = new Uint8Array(TIME_BYTES)
  new DataView(time.buffer).setBigUint64(0, BigInt(Math.floor(now)))
  const signature = await engine.sign?.(signer, LABEL, concat([fromHex(id), time]))
  return signature && concat([time, signature])
}

/** Returns the signed time in milliseconds, or undefined if the proof is invalid. */
export async function openProof(engine: Engine, key: DeviceKey, id: string, proof: Uint8Array) {
  const time = proof.subarray(0, TIME_BYTES)
  try {
    const holds = await engine.verify?.(key, LABEL, concat([fromHex(id), time]), proof.slice(TIME_BYTES))
    return holds ? new Reader(time).integer(TIME_BYTES) : undefined
  } catch {
    return undefined
  }
}
