// A signed deletion or timer, for the devices that cannot read its message. See docs/protocol.md.
import { fromHex, fromUtf8, toHex, toUtf8 } from '../base/bytes.js'
import { concat, Reader, vector } from '../base/tls.js'
import type { DeviceKey, Engine, Signer } from '../mls/engine.js'
import type { Setting } from '../model/changes.js'

const VERSION = 1
const ID_BYTES = 32
export const MAX_STAMPED_BYTES = 1024

export type Notice = { kind: 'deletion'; target: string } | ({ kind: 'timer' } & Setting)

const labelOf = (kind: Notice['kind']) => `blue.catbird.mls.${kind}`

const contentOf = (convoId: string, did: string, body: Uint8Array) =>
  concat([[VERSION], ...[toUtf8(convoId), toUtf8(did), body].map(vector)])

function bodyOf(notice: Notice): Uint8Array {
  if (notice.kind === 'deletion') return fromHex(notice.target)
  const view = new DataView(new ArrayBuffer(12))
  view.setBigUint64(0, BigInt(notice.order))
  view.setUint32(8, notice.seconds)
  return new Uint8Array(view.buffer)
}

/** Returns undefined if the engine cannot sign. */
export async function signNotice(engine: Engine, signer: Signer, convoId: string, notice: Notice) {
  const body = bodyOf(notice)
  const signature = await engine.sign?.(signer, labelOf(notice.kind), contentOf(convoId, signer.did, body))
  return (
    signature && concat([[VERSION], ...[body, toUtf8(signer.deviceId), signer.signatureKey, signature].map(vector)])
  )
}

/** An encoded notice, and the server's proof that it has stored it. */
export type Stamped = { notice: Uint8Array; stamp: Uint8Array }

export const encodeStamped = ({ notice, stamp }: Stamped) => concat([notice, stamp].map(vector))

/** Returns undefined if the bytes are malformed. Only the server can check the stamp. */
export function decodeStamped(bytes?: Uint8Array): Stamped | undefined {
  if (!bytes || bytes.length > MAX_STAMPED_BYTES) return undefined
  try {
    const reader = new Reader(bytes)
    return { notice: reader.vector().slice(), stamp: reader.vector().slice() }
  } catch {
    return undefined
  }
}

export interface Opened {
  notice: Notice
  /** The caller must look this key up. */
  by: DeviceKey
  /** Checks the signature, which most notices never need. */
  isSigned: () => Promise<boolean>
}

/** Returns undefined if the notice is malformed. `did` is its sender according to the server. */
export function openNotice(
  engine: Engine,
  { convoId, did, kind }: { convoId: string; did: string; kind: Notice['kind'] },
  bytes: Uint8Array,
): Opened | undefined {
  try {
    const reader = new Reader(bytes)
    if (reader.integer(1) !== VERSION) return undefined
    const body = reader.vector()
    const by = { did, deviceId: fromUtf8(reader.vector()), signatureKey: reader.vector().slice() }
    const signature = reader.vector()
    const fields = new Reader(body)
    const notice: Notice =
      kind === 'deletion'
        ? { kind, target: toHex(fields.bytes(ID_BYTES)) }
        : { kind, order: fields.integer(8), seconds: fields.integer(4) }
    const isSigned = async () =>
      (await engine.verify?.(by, labelOf(kind), contentOf(convoId, did, body), signature).catch(() => false)) === true
    return { notice, by, isSigned }
  } catch {
    return undefined
  }
}
