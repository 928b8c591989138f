import * as mls from 'ts-mls'
import { fromUtf8 } from '../../base/bytes.js'
import { CatbirdError } from '../../base/errors.js'
import type { DeviceKey } from '../engine.js'

export const invalid = (reason: string) => new CatbirdError('InvalidMessage', reason)

export const pack = (content: mls.MlsMessageContent) => mls.encodeMlsMessage({ version: 'mls10', ...content })

export function unpack<F extends mls.MlsMessageContent['wireformat']>(bytes: Uint8Array, ...formats: F[]) {
  const message: mls.MlsMessageContent | undefined = mls.decodeMlsMessage(bytes, 0)?.[0]
  if (!formats.some(f => f === message?.wireformat)) throw invalid(`expected ${formats.join(' or ')}`)
  return message as Extract<mls.MlsMessageContent, { wireformat: F }>
}

// ts-mls compares each new leaf with all others.
const identities = new WeakMap<mls.Credential, string>()

export function identityOf({ credential }: mls.LeafNode): string {
  if (credential.credentialType !== 'basic') return ''
  const identity = identities.get(credential) ?? fromUtf8(credential.identity)
  identities.set(credential, identity)
  return identity
}

export const deviceOf = (leaf: mls.LeafNode) => toDevice(identityOf(leaf), leaf.signaturePublicKey)

export function toDevice(identity: string, signatureKey: Uint8Array): DeviceKey {
  const [did = '', ...rest] = identity.split('#')
  return { did, deviceId: rest.join('#'), signatureKey }
}

export const leavesOf = (tree: mls.RatchetTree) => tree.flatMap(node => (node?.nodeType === 'leaf' ? [node.leaf] : []))

export const addProposal = (keyPackage: mls.KeyPackage): mls.Proposal => ({ proposalType: 'add', add: { keyPackage } })

export const removeProposal = (removed: number): mls.Proposal => ({ proposalType: 'remove', remove: { removed } })
