// The files of the webhooks: two secrets for each chat, the address of `catbird serve`, and the used idempotency keys.
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto'
import { appendFileSync, mkdirSync, rmSync } from 'node:fs'
import { HOOKS, readIfPresent, replaceFile } from './home.js'

const ADDRESS = `${HOOKS}/address`
const KEYS = `${HOOKS}/keys`
/** At least this many idempotency keys are remembered, and at most twice as many. */
const KEPT_KEYS = 20_000

const digest = (text: string) => createHash('sha256').update(text).digest()

const fileOf = (convoId: string, isForReading: boolean) => `${HOOKS}/${convoId}${isForReading ? '.read' : ''}`

/** Ends both kinds of URLs of these chats. */
export function endUrls(ids: string[]): void {
  for (const id of ids) for (const isForReading of [false, true]) rmSync(fileOf(id, isForReading), { force: true })
}

/** Returns the oldest URL of a chat. `ids` are those of its predecessors and its own. */
export function hookUrl(ids: string[], isForReading: boolean, defaultAddress: string): string {
  mkdirSync(HOOKS, { recursive: true })
  const convoId = String(ids.find(id => readIfPresent(fileOf(id, isForReading))) ?? ids.at(-1))
  const file = fileOf(convoId, isForReading)
  let secret = readIfPresent(file)
  if (!secret) replaceFile(file, (secret = randomBytes(24).toString('base64url')))
  return `http://${readIfPresent(ADDRESS) ?? defaultAddress}/${convoId}/${secret}`
}

export function noteAddress(address: string): void {
  mkdirSync(HOOKS, { recursive: true })
  replaceFile(ADDRESS, address)
}

/** Returns what the path of a request gives access to, or undefined if its secret is wrong. */
export function accessOf(path: string) {
  const [, chat, given = '', file = '', query = ''] =
    /^\/([0-9a-f]{1,128})\/([\w-]+)(?:\/([^?]*))?(?:\?(.*))?$/.exec(path) ?? []
  if (!chat) return undefined
  const isForReading = [false, true].find(kind => {
    const secret = readIfPresent(fileOf(chat, kind))
    return secret && timingSafeEqual(digest(secret), digest(given))
  })
  return isForReading === undefined || (file && !isForReading) ? undefined : { chat, isForReading, file, query }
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
