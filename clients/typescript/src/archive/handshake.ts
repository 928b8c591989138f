// The key agreement of a transfer. The requester commits to its key, the responder sends its own, and only then does
// the requester reveal. Nobody can choose a key after seeing the other one, so a server that substitutes keys has one
// chance in a billion per attempt that the codes match.
import { hkdf } from '@noble/hashes/hkdf.js'
import { sha256 } from '@noble/hashes/sha2.js'
import { toHex, toUtf8 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { concat } from '../base/tls.js'

const LABEL = 'blue.catbird.mls.history'
const X25519 = { name: 'X25519' }

export interface KeyPair {
  publicKey: Uint8Array
  /** In PKCS #8. */
  privateKey: Uint8Array
}

export interface Party {
  deviceId: string
  key: Uint8Array
}

export interface Agreement {
  /** Nine digits in groups of three, for the user to compare. */
  code: string
  /** Takes the place of a recovery code. */
  secret: Uint8Array
  /** Encrypts the list of uploads. */
  listKey: Uint8Array
}

export const tampered = (problem: string, cause?: unknown) =>
  new CatbirdError('TransferTampered', `${problem}; ask for the history again`, { cause })

export async function newKeyPair(): Promise<KeyPair> {
  const pair = (await crypto.subtle.generateKey(X25519, true, ['deriveBits'])) as CryptoKeyPair
  return {
    publicKey: new Uint8Array(await crypto.subtle.exportKey('raw', pair.publicKey)),
    privateKey: new Uint8Array(await crypto.subtle.exportKey('pkcs8', pair.privateKey)),
  }
}

/** Returns the id of the request that will reveal this key. */
export const commitmentTo = (publicKey: Uint8Array) => toHex(sha256(concat([toUtf8(LABEL), publicKey])))

/** Derives what both devices share. `own` belongs to one of the parties, and `peerKey` to the other. */
export async function agree(own: KeyPair, peerKey: Uint8Array, did: string, parties: [Party, Party]) {
  const transcript = [LABEL, did, ...parties.flatMap(party => [party.deviceId, toHex(party.key)])]
  const keys = hkdf(sha256, await sharedSecret(own, peerKey), undefined, toUtf8(transcript.join('\n')), 72)
  const digits = String(new DataView(keys.buffer, keys.byteOffset).getBigUint64(64) % 10n ** 9n).padStart(9, '0')
  const code = digits.replace(/.{3}(?!$)/g, '$& ')
  return { code, secret: keys.slice(0, 32), listKey: keys.slice(32, 64) } satisfies Agreement
}

async function sharedSecret(own: KeyPair, peerKey: Uint8Array): Promise<Uint8Array> {
  const privateKey = await crypto.subtle.importKey('pkcs8', own.privateKey.slice(), X25519, false, ['deriveBits'])
  try {
    const publicKey = await crypto.subtle.importKey('raw', peerKey.slice(), X25519, false, [])
    return new Uint8Array(await crypto.subtle.deriveBits({ ...X25519, public: publicKey }, privateKey, 256))
  } catch (cause) {
    throw tampered('the key of the other device is invalid', cause)
  }
}
