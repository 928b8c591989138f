import { equal, sha256, toUtf8 } from '../base/bytes.js'
import type { DeviceKey } from '../mls/engine.js'
import type { PublicProfile } from './person.js'

export const IDENTITY_TIMEOUT_MS = 30_000

/** A lookup has failed because of its host's rate limit. */
export class HostPaused extends Error {
  constructor(
    message: string,
    readonly ms: number,
  ) {
    super(message)
  }
}

/**
 * Decides which devices belong to an account. The client never encrypts a message to a rejected
 * device: it first removes the device from the group. It also drops the device's messages.
 */
export interface Identity {
  /**
   * Reports whether the key belongs to the device. The client asks again daily, and when the account's devices change.
   * Throw if the key cannot be checked within 30 seconds: the client holds the device's messages and tries again. If
   * you wrap another identity, make your own checks first, because its markRetired() cannot be undone.
   */
  verify(device: DeviceKey, store: IdentityLookup): Promise<boolean>
  /** Publishes the key of this device before its first use, and again whenever verify rejects that key. */
  publish?(device: DeviceKey): Promise<void>
  /**
   * Withdraws the key of a device that was removed or could not register. With `retire`, the device was not
   * stolen, so what it has signed can stay valid. Without it, also withdraw the device's retired keys.
   */
  unpublish?(device: Omit<DeviceKey, 'signatureKey'> & { retire?: boolean }): Promise<void>
  /** Returns the ids of the devices of this device's account that have a current key. */
  listPublished?(did: string): Promise<string[]>
  /** Deletes the keys of this device's account that were retired before a time. */
  deleteRetired?(keys: { did: string; before: Date }): Promise<void>
  /** Returns the DID of a handle in lower case, if each points to the other. Throw if that cannot be checked now. */
  resolve?(handle: string): Promise<string | undefined>
  /** Returns the handle of a DID, if each points to the other. Throw if that cannot be checked now. */
  handleOf?(did: string): Promise<string | undefined>
  /** Returns the public profile of an account, which may be empty. Throw if it cannot be read now. */
  profileOf?(did: string): Promise<PublicProfile>
  /**
   * Like profileOf, but only if the profile is on the host of the account `own`. Before a sign-in, `own` is the URL of
   * a host. It must not contact any host that `did` has chosen.
   */
  neighborProfileOf?(did: string, own: string): Promise<PublicProfile>
  /** Returns the picture that profileOf has named: PNG, JPEG or WebP, up to 1 MB. Throw if it cannot be read now. */
  pictureOf?(did: string, pictureId: string): Promise<Uint8Array | undefined>
}

/** A part of the device's store that is reserved for the Identity. */
export interface IdentityStore {
  get(key: string): Promise<Uint8Array | undefined>
  set(key: string, value: Uint8Array): Promise<void>
}

/** What one call of Identity.verify can use. */
export interface IdentityLookup extends IdentityStore {
  /** Call it before returning false for a retired key. Nothing is encrypted to it, but what it has signed stays valid. */
  markRetired?(): void
  /** @internal Receives a function that reports whether the lookup waits for a busy host that many accounts share. */
  watchHost?(isBusy: () => boolean): void
}

/** For development only: accepts the first key of each device, so the server can add fake devices. */
export function trustOnFirstUse(): Identity {
  console.warn('Catbird: trust on first use is for development only. The server can impersonate any account.')
  let last: Promise<unknown> = Promise.resolve() // Concurrent calls must not both see a first use.
  return {
    verify({ did, deviceId, signatureKey }, store) {
      const result = last.then(async () => {
        const name = await sha256(toUtf8(`${did}#${deviceId}`))
        const known = await store.get(name)
        if (!known) await store.set(name, signatureKey)
        return !known || equal(known, signatureKey)
      })
      last = result.catch(() => {})
      return result
    },
  }
}
