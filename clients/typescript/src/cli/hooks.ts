// The files of the webhooks: a secret for each chat, the address of `catbird serve`, and the used idempotency keys.
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto'
import { appendFileSync, mkdirSync, rmSync } from 'node:fs'
import { HOOKS, readIfPresent, replaceFile } from './home.js'

const ADDRESS = `${HOOKS}/address`
const KEYS = `${HOOKS}/keys`
/** At least this many idempotency keys are remembered, and at most twice as many. */
const KEPT_KEYS = 20_000

const digest = (text: string) => createHash('sha256').update(text).digest()

/** Returns the oldest URL of a chat. `ids` are those of its predecessors and its own. With `renew`, all their URLs end. */
export function hookUrl(ids: string[], renew: boolean, defaultAddress: string): string {
  mkdirSync(HOOKS, { recursive: true })
  const convoId = String(ids.find(id => readIfPresent(`${HOOKS}/${id}`)) ?? ids.at(-1))
  if (renew) for (const id of ids) rmSync(`${HOOKS}/${id}`, { force: true })
  const file = `${HOOKS}/${convoId}`
  let secret = readIfPresent(file)
  if (!secret) replaceFile(file, (secret = randomBytes(24).toString('base64url')))
  return `http://${readIfPresent(ADDRESS) ?? defaultAddress}/${convoId}/${secret}`
}

export function noteAddress(address: string): void {
  mkdirSync(HOOKS, { recursive: true })
  replaceFile(ADDRESS, address)
}

/** Returns the id of the chat whose URL has this path. */
export function chatOfPath(path: string): string | undefined {
  const [, convoId, given = ''] = /^\/([0-9a-f]{1,128})\/([\w-]+)\/?(\?|$)/.exec(path) ?? []
  const secret = convoId && readIfPresent(`${HOOKS}/${convoId}`)
  return secret && timingSafeEqual(digest(secret), digest(given)) ? convoId : undefined
}

export const idOfKey = (convoId: string, key: string) => digest(`${convoId} ${key}`).toString('base64url', 0, 18)

/** The ids of the messages that are in the outbox or sent. The client itself remembers only a chat's last 200. */
export class StoredIds {
  #ids = new Set(readIfPresent(KEYS)?.split('\n'))

  has(id: string): boolean {
    return this.#ids.has(id)
  }

  add(id: string): void {
    appendFileSync(KEYS, `\n${id}`)
    if (this.#ids.add(id).size < 2 * KEPT_KEYS) return
    this.#ids = new Set([...this.#ids].slice(-KEPT_KEYS))
    replaceFile(KEYS, [...this.#ids].join('\n'))
  }
}
