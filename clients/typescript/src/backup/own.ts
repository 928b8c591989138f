// What a device stores about its own backup. The list of its parts is only in the manifest.
import { Note } from '../archive/notes.js'
import type { ErrorData } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'

export interface Revision {
  id: string
  revision: number
}

/** `revision` is the highest that the device may have sent. */
export interface Own extends Revision {
  secret: Uint8Array
  /** When the last attempt has ended for good, in milliseconds. It was complete unless there is an `error`. */
  attemptedAt?: number
  completeAt?: number
  error?: ErrorData
  /** The conversations of which the last attempt has left messages out. Only an attempt shows what fits. */
  incomplete?: string[]
  /**
   * The backups that can go once this one is complete and their writer has ended: those that the device has imported
   * with this code, and its own earlier ones.
   */
  replaces?: Revision[]
}

/** The name of the note, and of the lock that each change of it needs. */
export const BACKUP = 'backup'

const listeners = new WeakMap<Catbird, Set<() => void>>()

export const readOwn = (me: Catbird) => new Note<Own>(me, BACKUP).get()

export async function saveOwn(me: Catbird, own: Own | undefined): Promise<void> {
  await new Note<Own>(me, BACKUP).set(own)
  for (const listener of listeners.get(me) ?? []) listener()
}

/** Reports the changes that this tab makes, until the result is called. */
export function onOwnChange(me: Catbird, listener: () => void): () => void {
  const all = listeners.get(me) ?? new Set()
  listeners.set(me, all.add(listener))
  return () => void all.delete(listener)
}
