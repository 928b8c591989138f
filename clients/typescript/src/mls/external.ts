import { Reader } from '../base/tls.js'

const NEW_MEMBER_COMMIT = 4
const REMOVE = 3
const EXTERNAL_INIT = 6

/** Reports whether a commit of this device is an external one that removes its earlier leaf (RFC 9420, 12.4.3.2). */
export function replacesLeaf(commit: Uint8Array): boolean {
  const reader = new Reader(commit)
  reader.bytes(4) // the version and the wire format
  reader.vector() // the group id
  reader.bytes(8) // the epoch
  if (reader.integer(1) !== NEW_MEMBER_COMMIT) return false
  reader.vector() // the authenticated data
  reader.bytes(1) // the content type
  for (const proposals = new Reader(reader.vector()); !proposals.done; proposals.vector()) {
    proposals.bytes(1) // An external commit has its proposals by value.
    const type = proposals.integer(2)
    if (type !== EXTERNAL_INIT) return type === REMOVE
  }
  return false
}
