// The ratchet tree as it is stored (RFC 9420, section 12.4.3.3). ts-mls has validated it before.
import type * as mls from 'ts-mls'
import { encodeNode, stripBlankNodes } from 'ts-mls/ratchetTree.js'
import { fromUtf8 } from '../../base/bytes.js'
import { concat, Reader, vector } from '../../base/tls.js'
import type { Leaf } from '../engine.js'
import { toDevice } from './wire.js'

const LEAF = 1
const BASIC_CREDENTIAL = 1
const [FROM_KEY_PACKAGE, FROM_COMMIT] = [1, 3]
const LIFETIME_BYTES = 16

/** The leaves of a tree by their index. Its length is a power of two. */
export type Leaves = (Leaf | undefined)[]

/** Reads only the devices, which is all that application messages need. */
export function readLeaves(tree: Uint8Array): Leaves {
  const reader = new Reader(new Reader(tree).vector())
  const skipVectors = (count: number) => {
    while (count-- > 0) reader.vector()
  }
  const leaves: Leaves = []
  let node = 0
  for (; !reader.done; node++) {
    if (reader.integer(1) === 0) continue
    if (reader.integer(1) !== LEAF) {
      skipVectors(3) // The key, the parent hash and the unmerged leaves.
      continue
    }
    skipVectors(1) // The encryption key.
    const signatureKey = reader.vector()
    const isBasic = reader.integer(2) === BASIC_CREDENTIAL
    const credential = reader.vector()
    skipVectors(5) // The capabilities.
    const source = reader.integer(1)
    if (source === FROM_KEY_PACKAGE) reader.bytes(LIFETIME_BYTES)
    skipVectors(source === FROM_COMMIT ? 3 : 2) // A parent hash, the extensions and the signature.
    leaves[node / 2] = { ...toDevice(isBasic ? fromUtf8(credential) : '', signatureKey), index: node / 2 }
  }
  let width = 1
  while (2 * width - 1 < node) width *= 2
  leaves.length = width
  return leaves
}

const encodedNodes = new WeakMap<mls.Node, Uint8Array>()
const [ABSENT, PRESENT] = [Uint8Array.of(0), Uint8Array.of(1)]

/** Like encodeRatchetTree, but only the nodes that are new since an earlier epoch cost more than a copy. */
export function encodeTree(tree: mls.RatchetTree): Uint8Array {
  const pieces: Uint8Array[] = []
  for (const node of stripBlankNodes(tree)) {
    pieces.push(node ? PRESENT : ABSENT)
    if (!node) continue
    const bytes = encodedNodes.get(node) ?? encodeNode(node)
    encodedNodes.set(node, bytes)
    pieces.push(bytes)
  }
  return vector(concat(pieces))
}
