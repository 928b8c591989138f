import { expand } from '@noble/hashes/hkdf.js'
import { sha256 } from '@noble/hashes/sha2.js'
import type * as mls from 'ts-mls'
import { toUtf8 } from '../../base/bytes.js'
import { CatbirdError } from '../../base/errors.js'
import { concat, vector } from '../../base/tls.js'

/** The next unused secret of one sender. */
export interface Ratchet {
  generation: number
  secret: Uint8Array
}

/** What a secret is for. That of a subtree has not been used to derive anything yet. */
const [SUBTREE, HANDSHAKE, APPLICATION] = [0, 1, 2]

/** `node` is an index of the tree (RFC 9420, appendix C). */
type Secret = Ratchet & { kind: number; node: number }
type Parts = Readonly<Record<string, Uint8Array>>

const SECRET_BYTES = 32
const RECORD_BYTES = 1 + 4 + 4 + SECRET_BYTES // The kind, the node, the generation and the secret.
const MIN_LEAVES_PER_PART = 16
const MAX_PARTS_PER_KIND = 32

/** Returns ExpandWithLabel for this label and context. */
function expander(label: string, context = '') {
  const info = concat([[0, SECRET_BYTES], vector(toUtf8(`MLS 1.0 ${label}`)), vector(toUtf8(context))])
  return ({ secret }: Secret, kind: number, node: number): Secret => ({
    kind,
    node,
    generation: 0,
    secret: expand(sha256, secret, info, SECRET_BYTES),
  })
}

const [left, right] = [expander('tree', 'left'), expander('tree', 'right')]
const [handshake, application] = [expander('handshake'), expander('application')]

const leavesUnder = (node: number) => (node + 1) & ~node

/** Replaces the secret of a subtree with those below it, as far as `isWanted` holds for their nodes. */
function derive(from: Secret, isWanted: (node: number) => boolean): Secret[] {
  const { kind, node } = from
  if (kind !== SUBTREE || !isWanted(node)) return [from]
  if (node % 2 === 0) return [handshake(from, HANDSHAKE, node), application(from, APPLICATION, node)]
  const half = leavesUnder(node) / 2
  return [left(from, SUBTREE, node - half), right(from, SUBTREE, node + half)].flatMap(child => derive(child, isWanted))
}

/** Makes ts-mls leave the secret tree of each new epoch to `Ratchets.fromState`. */
export function deferSecretTrees({ kdf }: mls.CiphersuiteImpl): void {
  Object.assign(kdf, { defersSecretTree: true })
}

/**
 * The secret tree of one epoch (RFC 9420, section 9), in the form in which it is stored. It is immutable.
 *
 * It starts as the secret of the root. The first message of a leaf derives the path to that leaf, and deletes the
 * secrets on it. The secrets are spread over up to 64 parts, so that each further message changes one small part.
 */
export class Ratchets {
  private constructor(
    /** The number of leaves, including blank ones. It is a power of two. */
    private readonly width: number,
    readonly parts: Parts = {},
  ) {}

  static fromState({ ratchetTree, secretTree }: mls.GroupState): Ratchets {
    const width = (ratchetTree.length + 1) / 2
    const { rootSecret } = secretTree as { rootSecret?: Uint8Array }
    if (rootSecret)
      return new Ratchets(width).#with([{ kind: SUBTREE, node: width - 1, generation: 0, secret: rootSecret }])
    const leaves = secretTree.filter((_, node) => node % 2 === 0)
    return Ratchets.fromLeaves(
      leaves.map(leaf => leaf.handshake),
      leaves.map(leaf => leaf.application),
    )
  }

  /** Takes both ratchets of every leaf. */
  static fromLeaves(handshakes: Ratchet[], applications: Ratchet[]): Ratchets {
    const ofKind = (kind: number) => (ratchet: Ratchet, leaf: number) => ({ ...ratchet, kind, node: 2 * leaf })
    const secrets = [...handshakes.map(ofKind(HANDSHAKE)), ...applications.map(ofKind(APPLICATION))]
    return new Ratchets(handshakes.length).#with(secrets)
  }

  /** Picks the parts of a tree with `width` leaves from `stored`. */
  static fromParts(width: number, stored: Parts): Ratchets {
    const ratchets = new Ratchets(
      width,
      Object.fromEntries(Object.entries(stored).filter(([name]) => /^[rs]\d+$/.test(name))),
    )
    const count = ratchets.#all.reduce((sum, { kind, node }) => sum + (kind === SUBTREE ? 2 * leavesUnder(node) : 1), 0)
    if (count !== 2 * width)
      throw new CatbirdError('StoreFailed', 'a part of the stored MLS state is missing or invalid')
    return ratchets
  }

  /** Derives all ratchets, in the form of ts-mls. Its entries for parent nodes are never read, and stay empty. */
  toSecretTree(): mls.SecretTree {
    const empty = { generation: 0, secret: new Uint8Array(), unusedGenerations: {} }
    const tree: mls.SecretTree = Array.from({ length: 2 * this.width - 1 }, () => ({
      handshake: empty,
      application: empty,
    }))
    for (const { kind, node, generation, secret } of this.#all.flatMap(one => derive(one, () => true))) {
      const leaf = tree[node]
      if (leaf) leaf[kind === HANDSHAKE ? 'handshake' : 'application'] = { generation, secret, unusedGenerations: {} }
    }
    return tree
  }

  /** Returns the application ratchet of a leaf. `replace` returns the tree without it and all that it was derived from. */
  application(leaf: number): { ratchet: Ratchet; replace: (next: Ratchet) => Ratchets } {
    const source = this.#sourceOf(leaf)
    const derived = derive(source, node => Math.abs(node - 2 * leaf) < leavesUnder(node))
    const ratchet = derived.find(({ kind }) => kind === APPLICATION)
    if (!ratchet) throw new TypeError('the subtree does not have the leaf')
    const replace = (next: Ratchet) =>
      this.#with(
        derived.map(one => (one === ratchet ? { ...one, generation: next.generation, secret: next.secret } : one)),
        source,
      )
    return { ratchet, replace }
  }

  get #all(): Secret[] {
    return Object.values(this.parts).flatMap(part => decodePart(part))
  }

  /** Returns the application ratchet of a leaf, or else the secret of the subtree that has the leaf. */
  #sourceOf(leaf: number): Secret {
    const find = (kind: number, node: number) =>
      decodePart(this.parts[this.#partOf({ kind, node })]).find(one => one.kind === kind && one.node === node)
    let source = find(APPLICATION, 2 * leaf)
    for (let size = 1; size <= this.width; size *= 2) source ??= find(SUBTREE, 2 * (leaf - (leaf % size)) + size - 1)
    if (!source) throw new RangeError(`the secret tree has no leaf ${String(leaf)}`)
    return source
  }

  #with(added: Secret[], removed?: Secret): Ratchets {
    const changed = new Map<string, Secret[]>()
    const stays = ({ kind, node }: Secret) => kind !== removed?.kind || node !== removed.node
    for (const secret of removed ? [removed, ...added] : added) {
      const name = this.#partOf(secret)
      if (!changed.has(name)) changed.set(name, decodePart(this.parts[name]).filter(stays))
      if (secret !== removed) changed.get(name)?.push(secret)
    }
    const parts = Object.fromEntries(Object.entries(this.parts).filter(([name]) => !changed.has(name)))
    for (const [name, secrets] of changed) if (secrets.length > 0) parts[name] = encodePart(secrets)
    return new Ratchets(this.width, parts)
  }

  #partOf({ kind, node }: Pick<Secret, 'kind' | 'node'>): string {
    const size = Math.max(MIN_LEAVES_PER_PART, this.width / MAX_PARTS_PER_KIND)
    return `${kind === APPLICATION ? 'r' : 's'}${String(Math.floor(node / 2 / size))}`
  }
}

function encodePart(secrets: Secret[]): Uint8Array {
  const part = new Uint8Array(secrets.length * RECORD_BYTES)
  const view = new DataView(part.buffer)
  secrets.forEach(({ kind, node, generation, secret }, i) => {
    const at = i * RECORD_BYTES
    view.setUint8(at, kind)
    view.setUint32(at + 1, node)
    view.setUint32(at + 5, generation)
    part.set(secret, at + 9)
  })
  return part
}

function decodePart(part?: Uint8Array): Secret[] {
  if (!part) return []
  const view = new DataView(part.buffer, part.byteOffset)
  const secrets: Secret[] = []
  for (let at = 0; at + RECORD_BYTES <= part.length; at += RECORD_BYTES) {
    const secret = part.subarray(at + 9, at + RECORD_BYTES)
    secrets.push({ kind: view.getUint8(at), node: view.getUint32(at + 1), generation: view.getUint32(at + 5), secret })
  }
  return secrets
}
