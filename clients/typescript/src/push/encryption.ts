// The receiver's side of RFC 8291. A browser does this itself, but a native app gets the ciphertext from its relay.
import { hkdf } from '@noble/hashes/hkdf.js'
import { sha256 } from '@noble/hashes/sha2.js'
import { fromBase64Url, importKey, NONCE_BYTES, toBase64Url, toUtf8 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { checkPlatform } from '../base/platform.js'
import { parsePush, type Push } from './payload.js'

const CURVE = { name: 'ECDH', namedCurve: 'P-256' }
// A body starts with a salt, the size of a record, and the sender's public key after its length.
const SALT_BYTES = 16
const KEY_AT = SALT_BYTES + 4 + 1
const RECORD_AT = KEY_AT + 65
const LAST_RECORD = 2

/** The keys of a Web Push subscription, in base64url. */
export interface PushReceiver {
  /** The `keys` for Catbird.subscribePush. */
  keys: { p256dh: string; auth: string }
  /** It must stay on the device. */
  privateKey: string
}

/** Creates the keys for a subscription at a relay. The result can be stored as JSON. */
export async function newPushReceiver(): Promise<PushReceiver> {
  checkPlatform()
  const pair = await crypto.subtle.generateKey(CURVE, true, ['deriveBits'])
  const p256dh = toBase64Url(new Uint8Array(await crypto.subtle.exportKey('raw', pair.publicKey)))
  const privateKey = toBase64Url(new Uint8Array(await crypto.subtle.exportKey('pkcs8', pair.privateKey)))
  return { keys: { p256dh, auth: toBase64Url(crypto.getRandomValues(new Uint8Array(16))) }, privateKey }
}

/**
 * Like parsePush, for the encrypted body of a Web Push, as bytes or in base64. It resolves to undefined for anything
 * that was not encrypted for `receiver`, such as a late push for its predecessor.
 */
export async function decryptPush(receiver: PushReceiver, body: Uint8Array | string): Promise<Push | undefined> {
  checkPlatform()
  const own = await importReceiver(receiver).catch((cause: unknown) => {
    throw new CatbirdError('InvalidRequest', 'receiver must be a result of newPushReceiver', { cause })
  })
  return parsePush(await decrypt(own, body).catch(() => undefined))
}

async function importReceiver({ keys, privateKey }: PushReceiver) {
  const imported = await crypto.subtle.importKey('pkcs8', fromBase64Url(privateKey), CURVE, false, ['deriveBits'])
  return { privateKey: imported, publicKey: fromBase64Url(keys.p256dh), auth: fromBase64Url(keys.auth) }
}

async function decrypt(own: Awaited<ReturnType<typeof importReceiver>>, given: Uint8Array | string) {
  const body = typeof given === 'string' ? fromBase64Url(given) : new Uint8Array(given)
  const senderKey = body.slice(KEY_AT, RECORD_AT)
  const sender = await crypto.subtle.importKey('raw', senderKey, CURVE, false, [])
  const shared = new Uint8Array(await crypto.subtle.deriveBits({ ...CURVE, public: sender }, own.privateKey, 256))
  const context = Uint8Array.of(...toUtf8('WebPush: info\0'), ...own.publicKey, ...senderKey)
  const secret = hkdf(sha256, shared, own.auth, context, 32)
  const derive = (name: string, length: number) =>
    hkdf(sha256, secret, body.subarray(0, SALT_BYTES), toUtf8(`Content-Encoding: ${name}\0`), length).slice()
  const parameters = { name: 'AES-GCM', iv: derive('nonce', NONCE_BYTES) }
  const key = await importKey(derive('aes128gcm', 16))
  const padded = new Uint8Array(await crypto.subtle.decrypt(parameters, key, body.slice(RECORD_AT)))
  return padded.subarray(0, padded.lastIndexOf(LAST_RECORD))
}
