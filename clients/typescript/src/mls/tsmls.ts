import { decode, encode } from '@msgpack/msgpack'
import { signWithLabel, verifyWithLabel } from 'ts-mls/crypto/signature.js'
import { ratchetTreeFromExtension } from 'ts-mls/groupInfo.js'
import { makeKeyPackageRef } from 'ts-mls/keyPackage.js'
import { decodeRatchetTree } from 'ts-mls/ratchetTree.js'
import { equal, fromHex, randomId } from '../base/bytes.js'
import { CatbirdError, toError } from '../base/errors.js'
import { checkCurves } from '../base/platform.js'
import type { Engine, Group, Signer } from './engine.js'
import { at, CIPHER_SUITE, createSetup, findExtension, supportsProtection, WELCOME_DATA } from './tsmls/config.js'
import { toCommit, TsMlsGroup } from './tsmls/group.js'
import { checkKeyPackages, generateKeyPackage, keyPackageCreatedAt } from './tsmls/keypackages.js'
import { devicesIn, follow, observeChecked } from './tsmls/observer.js'
import { deferSecretTrees } from './tsmls/ratchets.js'
import { deviceOf, identityOf, invalid, leavesOf, pack, unpack } from './tsmls/wire.js'
import * as mls from 'ts-mls'

/** Returns the default engine, which uses ts-mls and Web Crypto. */
export async function tsMls(): Promise<Engine> {
  await checkCurves()
  const setup = await createSetup()
  const { suite, config } = setup
  deferSecretTrees(suite)

  /** The state against which key packages are checked if they are for a new group. */
  let emptyState: mls.GroupState | undefined

  async function createSigner(did: string, deviceId: string) {
    const { publicKey, signKey } = await suite.signature.keygen()
    return { did, deviceId, signatureKey: publicKey, privateKey: signKey }
  }

  async function createState(signer: Signer, id: string, now?: number) {
    const { publicPackage, privatePackage } = await generateKeyPackage(suite, signer, now)
    return mls.createGroup(fromHex(id), publicPackage, privatePackage, [], suite, config)
  }

  return {
    cipherSuite: CIPHER_SUITE,
    createSigner,
    sign: (signer, label, content) => signWithLabel(signer.privateKey, label, content, suite.signature),
    verify: (key, label, content, signature) =>
      verifyWithLabel(key.signatureKey, label, content, signature, suite.signature),

    async createKeyPackage(signer, now) {
      const { publicPackage, privatePackage } = await generateKeyPackage(suite, signer, now)
      return {
        message: pack({ wireformat: 'mls_key_package', keyPackage: publicPackage }),
        secrets: encode(privatePackage),
      }
    },

    keyPackageOwner: message => deviceOf(unpack(message, 'mls_key_package').keyPackage.leafNode),
    keyPackageCreatedAt,

    supportsProtection(message) {
      try {
        return supportsProtection(unpack(message, 'mls_key_package').keyPackage.leafNode)
      } catch {
        return false
      }
    },

    observe: state => observeChecked(suite, state),
    devicesIn,
    follow: (state, message) => follow(suite, state, message),

    async checkKeyPackages(messages, { now, group, remove = [] }) {
      const state = group
        ? TsMlsGroup.stateOf(group)
        : (emptyState ??= await createState(await createSigner('', randomId()), '', now))
      return checkKeyPackages(suite, { ...state, clientConfig: at(config, now) }, messages, group ? remove : [])
    },

    createGroup: async (signer, id, now) => TsMlsGroup.fromState(setup, await createState(signer, id, now)),

    async join(message, keyPackages) {
      const { welcome } = unpack(message, 'mls_welcome')
      for (const used of keyPackages) {
        const { keyPackage } = unpack(used.message, 'mls_key_package')
        const ref = await makeKeyPackageRef(keyPackage, suite.hash)
        if (!welcome.secrets.some(s => equal(s.newMember, ref))) continue
        const secrets = decode(used.secrets) as mls.PrivateKeyPackage
        const joined = await mls.joinGroupWithExtensions(welcome, keyPackage, secrets, mls.emptyPskIndex, suite)
        const [state, extensions, index] = joined as [...typeof joined, signer?: number]
        const group = TsMlsGroup.fromState(setup, state)
        const signer = group.peers.find(leaf => leaf.index === index)
        return { group, used, signer, extension: findExtension(extensions, WELCOME_DATA) }
      }
      throw invalid('the welcome matches no key package of this device')
    },

    async joinExternally(signer, message, { now, authenticatedData, ratchetTree, omitTree } = {}) {
      const { groupInfo } = unpack(message, 'mls_group_info')
      const { publicPackage, privatePackage } = await generateKeyPackage(suite, signer, now)
      const tree = ratchetTreeFromExtension(groupInfo) ?? (ratchetTree && decodeRatchetTree(ratchetTree, 0)?.[0])
      const leaves = leavesOf(tree ?? [])
      const former = leaves.find(leaf => identityOf(leaf) === identityOf(publicPackage.leafNode))
      const twin = leaves.find(leaf => leaf !== former && equal(leaf.signaturePublicKey, signer.signatureKey))
      if (twin) throw invalid(`${identityOf(twin)} has the signature key of this device`)
      // With resync, ts-mls loops forever unless the tree has a matching leaf.
      const resync = former !== undefined
      const { publicMessage, newState } = await mls.joinGroupExternal(
        groupInfo,
        publicPackage,
        privatePackage,
        resync,
        suite,
        tree,
        config,
        authenticatedData,
      )
      return toCommit(setup, newState, { wireformat: 'mls_public_message', publicMessage }, { omitTree })
    },

    decode: bytes =>
      fromStore(() => {
        const state = mls.decodeGroupState(bytes, 0)?.[0]
        if (!state) throw new CatbirdError('StoreFailed', 'the stored MLS state is invalid')
        return TsMlsGroup.fromState(setup, state)
      }),

    decodeParts: parts => fromStore(() => TsMlsGroup.fromParts(setup, parts)),
  }
}

function fromStore(read: () => Group) {
  try {
    return read()
  } catch (error) {
    throw toError(error, 'StoreFailed')
  }
}
