import { expand, extract } from '@noble/hashes/hkdf.js'
import { sha256 } from '@noble/hashes/sha2.js'
import { defaultClientConfig } from 'ts-mls/clientConfig.js'
import { decryptGcm } from '../../base/crypto.js'
import { identityOf, leavesOf } from './wire.js'
import * as mls from 'ts-mls'

export const CIPHER_SUITE = 'MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519'

/** How far a message may be ahead of its sender's ratchet, unless the device has missed entries of the log. */
export const RATCHET_STEPS = 10_000

/** A private extension type without content. It distinguishes our leaves from those of release 21f0b9e. */
const STANDARD_FORMS = 0xf0c0
/** The group context extension of a protected conversation, and the GroupInfo extension of its welcomes. */
const PROTECTED = 0xf0c1
export const WELCOME_DATA = 0xf0c2
/**
 * An extension type without content. It shows that the device can read a leaf that lists unknown protocol versions,
 * which release 0.3 cannot.
 */
const ANY_VERSIONS = 0xf0c3

export const capabilities: mls.Capabilities = {
  versions: ['mls10'],
  ciphersuites: [CIPHER_SUITE],
  extensions: [STANDARD_FORMS, PROTECTED, ANY_VERSIONS],
  proposals: [],
  credentials: ['basic'],
}

/** The configuration of ts-mls, with the settings that the patches add. */
export interface Config extends mls.ClientConfig {
  lifetimeConfig: mls.LifetimeConfig & { now?: number }
  capabilities: mls.Capabilities
  acceptsOldCommitSecret(tree: mls.RatchetTree): boolean
}

/** What all groups of an engine share. */
export interface Setup {
  suite: mls.CiphersuiteImpl
  config: Config
}

export async function createSetup(): Promise<Setup> {
  const suite = await mls.getCiphersuiteImpl(mls.getCiphersuiteFromName(CIPHER_SUITE))
  // A commit hashes hundreds of short inputs. For those, JavaScript is faster than calling Web Crypto.
  suite.hash.digest = data => promised(() => sha256(data))
  suite.kdf.extract = (salt, secret) => promised(() => extract(sha256, secret, salt))
  suite.kdf.expand = (key, info, length) => promised(() => expand(sha256, key, info, length))
  suite.hpke.decryptAead = (key, nonce, aad, data) => decryptGcm(key, nonce, aad ?? new Uint8Array(), data)
  const config: Config = {
    ...defaultClientConfig,
    // The log is ordered, so old keys are never needed. TsMlsGroup drops those of past epochs.
    keyRetentionConfig: {
      retainKeysForEpochs: 1,
      retainKeysForGenerations: 0,
      maximumForwardRatchetSteps: RATCHET_STEPS,
    },
    // A device that has lost its state has the same identity, but a new signature key.
    keyPackageEqualityConfig: {
      compareKeyPackages: (a, b) => identityOf(a.leafNode) === identityOf(b.leafNode),
      compareKeyPackageToLeafNode: (a, leaf) => identityOf(a.leafNode) === identityOf(leaf),
    },
    capabilities,
    acceptsOldCommitSecret: hasOldLeaf,
  }
  return { suite, config }
}

/** Returns a configuration that checks the lifetimes of added key packages against `now`. */
export const at = (config: Config, now: number): Config => ({
  ...config,
  lifetimeConfig: { ...config.lifetimeConfig, now },
})

export const findExtension = (extensions: mls.Extension[], type: number) =>
  extensions.find(extension => extension.extensionType === type)?.extensionData

export const charterIn = (context: mls.GroupContext) => findExtension(context.extensions, PROTECTED)

export const supportsProtection = (leaf: mls.LeafNode) => leaf.capabilities.extensions.includes(PROTECTED)

export const listsOtherVersions = (leaf: mls.LeafNode) =>
  leaf.capabilities.versions.some((version: string) => version !== 'mls10')

export const readsOtherVersions = (leaf: mls.LeafNode) =>
  leaf.capabilities.extensions.includes(ANY_VERSIONS) || listsOtherVersions(leaf)

export function charterProposal(extensionData: Uint8Array): mls.Proposal {
  const required = mls.encodeRequiredCapabilities({
    extensionTypes: [PROTECTED],
    proposalTypes: [],
    credentialTypes: [],
  })
  const extensions: mls.Extension[] = [
    { extensionType: 'required_capabilities', extensionData: required },
    { extensionType: PROTECTED, extensionData },
  ]
  return { proposalType: 'group_context_extensions', groupContextExtensions: { extensions } }
}

const hasOldLeaf = (tree: mls.RatchetTree) => leavesOf(tree).some(isOldLeaf)

/** Recognizes a leaf of release 21f0b9e by its exact capabilities. */
function isOldLeaf({ capabilities: c }: mls.LeafNode) {
  const only = (list: string[], value: string) => list.length === 1 && list[0] === value
  return (
    c.extensions.length === 0 &&
    c.proposals.length === 0 &&
    only(c.versions, 'mls10') &&
    only(c.ciphersuites, CIPHER_SUITE) &&
    only(c.credentials, 'basic')
  )
}

/** Calls `compute` at once. An exception becomes a rejection. */
function promised<T>(compute: () => T): Promise<T> {
  return new Promise(resolve => {
    resolve(compute())
  })
}
