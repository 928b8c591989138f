import * as mls from 'ts-mls'
import { decodeGroupStateWithoutTree, encodeGroupStateWithoutTree } from 'ts-mls/clientState.js'
import { decodeRatchetTree } from 'ts-mls/ratchetTree.js'
import { equal, toHex } from '../../base/bytes.js'
import { CatbirdError } from '../../base/errors.js'
import type { Leaf } from '../engine.js'
import { charterIn } from './config.js'
import { encodeTree, readLeaves, type Leaves } from './storedtree.js'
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
    private readonly leaves = leavesIn(state),
    readonly peers = leaves.filter((leaf, i): leaf is Leaf => leaf !== undefined && i !== state.privatePath.leafIndex),
  ) {
    this.id = toHex(state.groupContext.groupId)
  }

  static fromState(state: mls.GroupState, before?: Epoch): Epoch {
    const { secretTree: _ratchets, historicalReceiverData: _past, ...rest } = state
    // ts-mls keeps the private keys of nodes that have become blank.
    const keys = Object.entries(state.privatePath.privateKeys).filter(([node]) => state.ratchetTree[Number(node)])
    const same = before && differsOnlyInKeys(before.state, state) ? before : undefined
    return new Epoch(
      { ...rest, privatePath: { ...state.privatePath, privateKeys: Object.fromEntries(keys) } },
      same?.leaves,
      same?.peers,
    )
  }

  /** The tree is decoded when a commit or a proposal needs it. */
  static fromParts({ tree, state }: Record<string, Uint8Array>): Epoch {
    if (!tree || !state) return damaged()
    const {
      secretTree: _ratchets,
      historicalReceiverData: _past,
      ...rest
    } = decodeGroupStateWithoutTree([])(state, 0)?.[0] ?? damaged()
    let decoded: mls.RatchetTree | undefined
    const lazy = {
      ...rest,
      get ratchetTree() {
        return (decoded ??= decodeRatchetTree(tree, 0)?.[0] ?? damaged())
      },
    }
    const epoch = new Epoch(lazy, readLeaves(tree))
    epoch.#treePart = tree
    epoch.#statePart = state
    return epoch
  }

  /** The number of leaves, including blank ones. */
  get width() {
    return this.leaves.length
  }

  get parts() {
    return {
      tree: (this.#treePart ??= encodeTree(this.state.ratchetTree)),
      state: (this.#statePart ??= encodeGroupStateWithoutTree(this.with([]))),
    }
  }

  leaf(index: number): Leaf | undefined {
    return this.leaves[index]
  }

  /** Returns the complete state of ts-mls. */
  with(secretTree: mls.SecretTree): mls.GroupState {
    return { ...this.state, secretTree, historicalReceiverData: new Map() }
  }

  withProposals(unappliedProposals: EpochState['unappliedProposals']): Epoch {
    const epoch = new Epoch({ ...this.state, unappliedProposals }, this.leaves, this.peers)
    epoch.#treePart = this.#treePart
    return epoch
  }
}

function differsOnlyInKeys(a: EpochState, b: EpochState): boolean {
  const [first, second] = [charterIn(a.groupContext), charterIn(b.groupContext)]
  if (first && second ? !equal(first, second) : first !== second) return false
  if (a.ratchetTree.length !== b.ratchetTree.length) return false
  for (let i = 0; i < a.ratchetTree.length; i += 2) if (!isSameDevice(a.ratchetTree[i], b.ratchetTree[i])) return false
  return true
}

const isSameDevice = (a?: mls.Node, b?: mls.Node) =>
  a === b ||
  (a?.nodeType === 'leaf' &&
    b?.nodeType === 'leaf' &&
    identityOf(a.leaf) === identityOf(b.leaf) &&
    equal(a.leaf.signaturePublicKey, b.leaf.signaturePublicKey))

const leavesIn = ({ ratchetTree }: EpochState): Leaves =>
  Array.from({ length: (ratchetTree.length + 1) / 2 }, (_, index) => {
    const node = ratchetTree[2 * index]
    return node?.nodeType === 'leaf' ? { ...deviceOf(node.leaf), index } : undefined
  })

function damaged(): never {
  throw new CatbirdError('StoreFailed', 'the stored MLS state is invalid')
}
