import { checkTextCoding } from './platform.js'

checkTextCoding()
const [encoder, decoder] = [new TextEncoder(), new TextDecoder()]
const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

export const toUtf8 = (text: string) => encoder.encode(text)
export const fromUtf8 = (bytes: Uint8Array) => decoder.decode(bytes)
export const fromHex = (hex: string) => Uint8Array.from(hex.match(/../g) ?? [], pair => parseInt(pair, 16))
export const randomId = () => toHex(crypto.getRandomValues(new Uint8Array(16)))

export function toHex(bytes: Uint8Array): string {
  const pairs = new Array<string | undefined>(bytes.length)
  for (let i = 0; i < bytes.length; i++) pairs[i] = HEX[bytes[i]!]
  return pairs.join('')
}

// Messages have up to 10 MiB, so base64 is converted in pieces, without a temporary value for each byte.
const BASE64_GROUPS = 4096

export function toBase64(bytes: Uint8Array): string {
  let text = ''
  for (let i = 0; i < bytes.length; i += 3 * BASE64_GROUPS)
    text += btoa(Reflect.apply(String.fromCharCode, undefined, bytes.subarray(i, i + 3 * BASE64_GROUPS)) as string)
  return text
}

export function fromBase64(text: string): Uint8Array {
  const padding = text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0
  const bytes = new Uint8Array(Math.floor(((text.length - padding) * 3) / 4))
  for (let i = 0, length = 0; i < text.length; i += 4 * BASE64_GROUPS) {
    const piece = atob(text.slice(i, i + 4 * BASE64_GROUPS))
    for (let j = 0; j < piece.length; j++) bytes[length++] = piece.charCodeAt(j)
  }
  return bytes
}

export const toBase64Url = (bytes: Uint8Array) =>
  toBase64(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')

export const fromBase64Url = (text: string) => fromBase64(text.replaceAll('-', '+').replaceAll('_', '/')).slice()

/** Compares public values. It does not run in constant time. */
export function equal(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}

export const sha256 = async (bytes: Uint8Array) =>
  toHex(new Uint8Array(await crypto.subtle.digest('SHA-256', bytes.slice())))

export const importKey = (raw: Uint8Array): Promise<Key> =>
  crypto.subtle.importKey('raw', raw.slice(), 'AES-GCM', false, ['encrypt', 'decrypt'])

export const NONCE_BYTES = 12

/** Encrypts with AES-GCM and a random nonce. Decryption requires the same context. */
export async function seal(key: Key, context: string, data: Uint8Array): Promise<Uint8Array> {
  const iv = crypto.getRandomValues(new Uint8Array(NONCE_BYTES))
  const ciphertext = await crypto.subtle.encrypt(
    { name: 'AES-GCM', iv, additionalData: toUtf8(context) },
    key,
    data.slice(),
  )
  const sealed = new Uint8Array(NONCE_BYTES + ciphertext.byteLength)
  sealed.set(iv)
  sealed.set(new Uint8Array(ciphertext), NONCE_BYTES)
  return sealed
}

export async function unseal(key: Key, context: string, sealed: Uint8Array): Promise<Uint8Array> {
  const params = { name: 'AES-GCM', iv: sealed.slice(0, NONCE_BYTES), additionalData: toUtf8(context) }
  return new Uint8Array(await crypto.subtle.decrypt(params, key, sealed.slice(NONCE_BYTES)))
}

/** A CryptoKey. Node's types have no global of that name. */
export type Key = Awaited<ReturnType<typeof crypto.subtle.importKey>>
