import * as mls from 'ts-mls'
import { decodeGroupStateWithoutTree, encodeGroupStateWithoutTree } from 'ts-mls/clientState.js'
import { decodeRatchetTree, encodeNode, stripBlankNodes } from 'ts-mls/ratchetTree.js'
import { equal, toHex } from '../../base/bytes.js'
import { CatbirdError } from '../../base/errors.js'
import { concat, vector } from '../../base/tls.js'
import type { Leaf } from '../engine.js'
import { charterIn } from './config.js'
import { deviceOf, identityOf } from './wire.js'

/** The state of ts-mls without the ratchets and without the keys of past epochs. */
export type EpochState = Omit<mls.GroupState, 'secretTree' | 'historicalReceiverData'>

/** The part of a group's state that application messages do not change. Derived values are computed once. */
export class Epoch {
  readonly id: string
  #treePart?: Uint8Array
  #statePart?: Uint8Array

  private constructor(
    readonly state: EpochState,
    readonly peers: Leaf[] = peersOf(state),
  ) {
    this.id = toHex(state.groupContext.groupId)
  }

  static fromState(state: mls.GroupState, before?: Epoch): Epoch {
    const { secretTree: _ratchets, historicalReceiverData: _past, ...rest } = state
    // ts-mls keeps the private keys of nodes that have become blank.
    const keys = Object.entries(state.privatePath.privateKeys).filter(([node]) => state.ratchetTree[Number(node)])
    const peers = before && differsOnlyInKeys(before.state, state) ? before.peers : undefined
    return new Epoch({ ...rest, privatePath: { ...state.privatePath, privateKeys: Object.fromEntries(keys) } }, peers)
  }

  static fromParts({ tree, state }: Record<string, Uint8Array>): Epoch {
    const ratchetTree = tree && decodeRatchetTree(tree, 0)?.[0]
    const decoded = ratchetTree && state && decodeGroupStateWithoutTree(ratchetTree)(state, 0)?.[0]
    if (!decoded) throw new CatbirdError('StoreFailed', 'the stored MLS state is invalid')
    const epoch = Epoch.fromState(decoded)
    epoch.#treePart = tree
    epoch.#statePart = state
    return epoch
  }

  /** The number of leaves, including blank ones. */
  get width() {
    return (this.state.ratchetTree.length + 1) / 2
  }

  get parts() {
    return {
      tree: (this.#treePart ??= encodeTree(this.state.ratchetTree)),
      state: (this.#statePart ??= encodeGroupStateWithoutTree(this.with([]))),
    }
  }

  leaf(index: number): Leaf | undefined {
    const node = this.state.ratchetTree[2 * index]
    return node?.nodeType === 'leaf' ? { ...deviceOf(node.leaf), index } : undefined
  }

  /** Returns the complete state of ts-mls. */
  with(secretTree: mls.SecretTree): mls.GroupState {
    return { ...this.state, secretTree, historicalReceiverData: new Map() }
  }

  withProposals(unappliedProposals: EpochState['unappliedProposals']): Epoch {
    const epoch = new Epoch({ ...this.state, unappliedProposals }, this.peers)
    epoch.#treePart = this.#treePart
    return epoch
  }
}

function differsOnlyInKeys(a: EpochState, b: EpochState): boolean {
  const [first, second] = [charterIn(a.groupContext), charterIn(b.groupContext)]
  if (first && second ? !equal(first, second) : first !== second) return false
  for (let i = 0; i < Math.max(a.ratchetTree.length, b.ratchetTree.length); i += 2)
    if (!isSameDevice(a.ratchetTree[i], b.ratchetTree[i])) return false
  return true
}

const isSameDevice = (a?: mls.Node, b?: mls.Node) =>
  a === b ||
  (a?.nodeType === 'leaf' &&
    b?.nodeType === 'leaf' &&
    identityOf(a.leaf) === identityOf(b.leaf) &&
    equal(a.leaf.signaturePublicKey, b.leaf.signaturePublicKey))

const encodedNodes = new WeakMap<mls.Node, Uint8Array>()
const [ABSENT, PRESENT] = [Uint8Array.of(0), Uint8Array.of(1)]

/** Like encodeRatchetTree, but only the nodes that are new since an earlier epoch cost more than a copy. */
function encodeTree(tree: mls.RatchetTree): Uint8Array {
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

const peersOf = ({ ratchetTree, privatePath }: EpochState) =>
  ratchetTree.flatMap((node, i) =>
    node?.nodeType === 'leaf' && i / 2 !== privatePath.leafIndex ? [{ ...deviceOf(node.leaf), index: i / 2 }] : [],
  )
