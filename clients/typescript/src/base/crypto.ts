// The operations that each received message needs. For short inputs, most of the cost of Web Crypto is handing the work
// to another thread, so Node's synchronous functions are used where they exist.

const TAG_BYTES = 16
/** Longer inputs would block the event loop, and be copied once more. */
const MAX_SYNC_BYTES = 1 << 16

const node = (globalThis as { process?: Partial<NodeJS.Process> }).process?.getBuiltinModule?.('crypto')

/** Decrypts with AES-GCM, or rejects if the ciphertext is not authentic. */
export async function decryptGcm(key: Uint8Array, iv: Uint8Array, aad: Uint8Array, data: Uint8Array) {
  if (!node || data.length > MAX_SYNC_BYTES) {
    const imported = await crypto.subtle.importKey('raw', key.slice(), 'AES-GCM', false, ['decrypt'])
    const params = { name: 'AES-GCM', iv: iv.slice(), ...(aad.length > 0 && { additionalData: aad.slice() }) }
    return new Uint8Array(await crypto.subtle.decrypt(params, imported, data as Uint8Array<ArrayBuffer>))
  }
  const algorithm = key.length === 16 ? 'aes-128-gcm' : 'aes-256-gcm'
  const decipher = node.createDecipheriv(algorithm, key, iv, { authTagLength: TAG_BYTES })
  decipher.setAAD(aad).setAuthTag(data.subarray(-TAG_BYTES))
  const plaintext = decipher.update(data.subarray(0, -TAG_BYTES))
  decipher.final()
  return new Uint8Array(plaintext)
}

type Verifier = (content: Uint8Array<ArrayBuffer>, signature: Uint8Array) => boolean | Promise<boolean>

/** By the public key, which lasts as long as its epoch. */
const verifiers = new WeakMap<Uint8Array, Verifier>()

async function verifierOf(publicKey: Uint8Array): Promise<Verifier> {
  const imported = await crypto.subtle.importKey('raw', publicKey.slice(), 'Ed25519', true, ['verify'])
  const key = node?.KeyObject.from(imported)
  return (content, signature) =>
    node && key && content.length <= MAX_SYNC_BYTES
      ? node.verify(null, content, key, signature)
      : crypto.subtle.verify('Ed25519', imported, signature.slice(), content)
}

export async function verifyEd25519(publicKey: Uint8Array, content: Uint8Array<ArrayBuffer>, signature: Uint8Array) {
  const verify = verifiers.get(publicKey) ?? (await verifierOf(publicKey))
  verifiers.set(publicKey, verify)
  return verify(content, signature)
}
