// What the pages and the service worker share. A worker has no localStorage, so it is kept in a cache.
import type { Person } from '@catbird/client'

/** A device that has notifications turned on. Only the demo has more than one in a browser. */
export interface Recipient {
  did: string
  deviceId: string
  storeName: string
  /** The address of the app, without a route. */
  url: string
  hideText: boolean
  /** Records of release 0.5 lack it. */
  askForGroups?: boolean
  /** The page's language. A worker cannot read the user's choice. Records of release 0.5 lack it. */
  language?: string
  /** The people whom the app has shown, so that a notification can tell whether a name looks like another. */
  people?: Person[]
}

/** The latest message of a conversation for which the user was alerted. An invitation has the seq 0. */
export interface Alerted {
  convoId: string
  seq: number
  at: number
}

export type Recipients = Partial<Record<string, Recipient & { alerted: Alerted[] }>>

const NAME = 'catbird-recipients'
const LOCK_TIMEOUT_MS = 8000

async function read(): Promise<Recipients> {
  const response = await caches.match(NAME, { cacheName: NAME })
  return response ? ((await response.json()) as Recipients) : {}
}

export const recipients = async (): Promise<Recipient[]> => Object.values(await read()).flatMap(one => one ?? [])

/** Runs `work` in one tab or worker at a time. */
export async function inTurn<T>(work: () => Promise<T>): Promise<T> {
  return await navigator.locks.request(NAME, { signal: AbortSignal.timeout(LOCK_TIMEOUT_MS) }, work)
}

/** Lets `change` alter the recipients, by the names of their stores. */
export async function changeRecipients(change: (all: Recipients) => Promise<void> | void): Promise<void> {
  await inTurn(async () => {
    const all = await read()
    await change(all)
    if (Object.values(all).some(Boolean)) await (await caches.open(NAME)).put(NAME, Response.json(all))
    else await caches.delete(NAME)
  })
}
