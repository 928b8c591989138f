import * as mls from 'ts-mls'
import { applyProposals } from 'ts-mls/clientState.js'
import { toLeafIndex } from 'ts-mls/treemath.js'
import { equal, toUtf8 } from '../../base/bytes.js'
import type { Leaf, Signer } from '../engine.js'
import { capabilities, CIPHER_SUITE, listsOtherVersions, readsOtherVersions } from './config.js'
import { addProposal, invalid, leavesOf, pack, removeProposal, unpack } from './wire.js'

const DAY_SECONDS = 86_400n

export function generateKeyPackage(suite: mls.CiphersuiteImpl, signer: Signer, now = Date.now()) {
  const seconds = BigInt(Math.floor(now / 1000))
  return mls.generateKeyPackageWithKey(
    { credentialType: 'basic', identity: toUtf8(`${signer.did}#${signer.deviceId}`) },
    capabilities,
    { notBefore: seconds - DAY_SECONDS, notAfter: seconds + 91n * DAY_SECONDS }, // The server offers it for 90 days.
    [],
    { signKey: signer.privateKey, publicKey: signer.signatureKey },
    suite,
  )
}

/** Returns the second in which generateKeyPackage has made the package, in milliseconds. */
export const keyPackageCreatedAt = (message: Uint8Array) =>
  1000 * Number(unpack(message, 'mls_key_package').keyPackage.leafNode.lifetime.notBefore + DAY_SECONDS)

/** Adds the packages to a copy of the tree one by one, as a commit would, and returns the reason of each failure. */
export async function checkKeyPackages(
  suite: mls.CiphersuiteImpl,
  state: mls.ClientState,
  messages: Uint8Array[],
  remove: Leaf[],
) {
  let { ratchetTree } = state
  async function apply(proposals: mls.Proposal[]) {
    const byValue = proposals.map(proposal => ({ proposalOrRefType: 'proposal', proposal }) as const)
    const committer = toLeafIndex(state.privatePath.leafIndex)
    ratchetTree = (await applyProposals({ ...state, ratchetTree }, byValue, committer, mls.emptyPskIndex, true, suite))
      .tree
  }
  await apply(remove.map(leaf => removeProposal(leaf.index)))
  const hasOldReader = ![...leavesOf(ratchetTree), ...messages.flatMap(leafIn)].every(readsOtherVersions)
  const reasons: (string | undefined)[] = []
  for (const message of messages) {
    try {
      const keyPackage = await readKeyPackage(suite, message)
      if (hasOldReader && listsOtherVersions(keyPackage.leafNode))
        throw invalid('the key package lists a protocol version that another device of the group cannot read')
      await apply([addProposal(keyPackage)])
      reasons.push(undefined)
    } catch (error) {
      reasons.push((error instanceof Error && error.message) || String(error))
    }
  }
  return reasons
}

function leafIn(message: Uint8Array): mls.LeafNode[] {
  try {
    return [unpack(message, 'mls_key_package').keyPackage.leafNode]
  } catch {
    return []
  }
}

/** Decodes a key package, and checks what ts-mls does not check when it adds one. */
async function readKeyPackage(suite: mls.CiphersuiteImpl, message: Uint8Array) {
  const content = unpack(message, 'mls_key_package')
  if (!equal(pack(content), message)) throw invalid('the encoding of the key package is not canonical')
  const { keyPackage } = content
  const { capabilities, credential, hpkePublicKey } = keyPackage.leafNode
  if (keyPackage.cipherSuite !== CIPHER_SUITE) throw invalid('the key package has another cipher suite')
  if (credential.credentialType !== 'basic') throw invalid('the key package has no basic credential')
  if (
    !capabilities.versions.includes('mls10') ||
    !capabilities.ciphersuites.includes(CIPHER_SUITE) ||
    !capabilities.credentials.includes('basic')
  )
    throw invalid('the capabilities of the key package lack its own version, cipher suite or credential type')
  for (const extensions of [keyPackage.extensions, keyPackage.leafNode.extensions])
    if (new Set(extensions.map(e => e.extensionType)).size < extensions.length)
      throw invalid('the key package has an extension twice')
  // A leaf with an unusable encryption key would make all later commits fail.
  for (const key of [keyPackage.initKey, hpkePublicKey])
    if (!(await canEncryptTo(suite, key))) throw invalid('an HPKE key of the key package is unusable')
  return keyPackage
}

async function canEncryptTo({ hpke }: mls.CiphersuiteImpl, key: Uint8Array) {
  try {
    await hpke.seal(await hpke.importPublicKey(key), new Uint8Array(1), new Uint8Array())
    return true
  } catch {
    return false
  }
}
