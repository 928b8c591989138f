import { Task } from './async.js'
import { fromBase64, randomId, sha256, toBase64 } from './bytes.js'
import type { Context } from './context.js'
import type { KeyPackage } from './engine.js'
import { CatbirdError } from './errors.js'

const SUPPLY = 10
const RENEW_BEFORE_MS = 30 * 86_400_000
// Private keys outlive their public package, because its welcome may still be waiting.
const MAX_RETIRED = 50

type Stored = KeyPackage & { hash: string; lastResort: boolean }

/** Keeps the server supplied with this device's key packages, and holds their private keys. */
export class KeyPackages {
  readonly refill = new Task(
    () => this.publish(),
    error => this.context.report(error),
  )
  stored: Stored[] = []

  constructor(private readonly context: Context) {}

  async load(): Promise<void> {
    this.stored = (await this.context.records.get('keyPackages')) ?? []
  }

  async publish(): Promise<void> {
    const { api, engine, signer } = this.context
    const { deviceId } = signer
    const { keyPackages: listed } = await api.call('listKeyPackages', { deviceId })
    // Packages without a private key are left over from a store that was lost.
    const replace = listed.some(k => !this.stored.some(s => s.hash === k.keyPackageHash))
    const usable = replace ? [] : listed.filter(k => Date.parse(k.expires) > Date.now() + RENEW_BEFORE_MS)
    const created: Stored[] = []
    const create = async (lastResort: boolean) => {
      const keyPackage = await engine.createKeyPackage(signer)
      created.push({ ...keyPackage, lastResort, hash: await sha256(keyPackage.message) })
    }
    for (let n = usable.filter(k => !k.lastResort).length; n < SUPPLY; n++) await create(false)
    if (!usable.some(k => k.lastResort)) await create(true)
    if (created.length === 0) return

    const dropped = this.stored.filter(s => !listed.some(k => k.keyPackageHash === s.hash)).slice(0, -MAX_RETIRED)
    await this.#save([...this.stored.filter(s => !dropped.includes(s)), ...created])
    const keyPackages = created.map(k => ({
      keyPackage: toBase64(k.message),
      cipherSuite: engine.cipherSuite,
      lastResort: k.lastResort,
    }))
    await api.call('publishKeyPackages', { deviceId, keyPackages, replace, idempotencyKey: randomId() })
  }

  /** Deletes the private keys of a package that was used to join, unless it is a last-resort package. */
  async consume(hash: string): Promise<void> {
    await this.#save(this.stored.filter(k => k.lastResort || k.hash !== hash))
    this.refill.wake()
  }

  #save(stored: Stored[]): Promise<void> {
    this.stored = stored
    return this.context.records.set('keyPackages', stored)
  }
}

/** Returns a key package for each trusted device of `dids` except this one. Throws if a `required` DID has none. */
export async function fetchKeyPackages(context: Context, dids: string[], required: string[]) {
  const { api, engine, signer } = context
  const { keyPackages } = await api.call('getKeyPackages', { dids, cipherSuite: engine.cipherSuite })
  const messages: Uint8Array[] = []
  const hashes: { did: string; hash: string }[] = []
  for (const { did, deviceId, keyPackage, keyPackageHash } of keyPackages) {
    if (!dids.includes(did) || (did === signer.did && deviceId === signer.deviceId)) continue
    const message = fromBase64(keyPackage)
    const owner = ownerOf(context, message)
    if (owner?.did !== did || owner.deviceId !== deviceId || !(await context.verify(owner))) continue
    messages.push(message)
    hashes.push({ did, hash: keyPackageHash })
  }
  const missing = required.filter(did => !hashes.some(h => h.did === did))
  if (missing.length > 0)
    throw new CatbirdError('NoKeyPackages', `no trusted device was found for ${missing.join(', ')}`)
  return { messages, hashes }
}

function ownerOf({ engine }: Context, keyPackage: Uint8Array) {
  try {
    return engine.keyPackageOwner(keyPackage)
  } catch {
    return undefined // One faulty device must not prevent adding the account's other devices.
  }
}
