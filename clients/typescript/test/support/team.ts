// A signed-in command `catbird`, in a group.
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import type { Conversation } from '@catbird/client'
import { cluster, newDid, newDirectory, open, recordsOf, texts } from './clients.js'
import { Command } from './command.js'
import { PASSWORD, startPds } from './httppds.js'

export async function account(t: TestContext) {
  const [did, pds] = [newDid(), await startPds(cluster, recordsOf)]
  t.after(() => pds.close())
  return { did, login: pds.login(did), catbird: new Command(newDirectory()) }
}

/** Returns a signed-in command, which Ann has let into her group Team. */
export async function team(t: TestContext) {
  const { did, login, catbird } = await account(t)
  assert.equal((await catbird.run(login, '', { CATBIRD_PASSWORD: PASSWORD })).stderr, '')
  const ann = await open(t)
  const chat = await ann.create({ name: 'Team' })
  const { url } = await chat.link('https://chat.example.org')
  assert.match(await catbird.ok('join', ` ${url}\n`), /^Asked to join "Team"\. \w+\.test must/)
  assert.deepEqual([...(await chat.letIn(did))], [])
  return { did, login, catbird, ann, chat }
}

/** Returns all texts before a new last one. */
export async function textsOf(chat: Conversation, send: (last: string) => Promise<unknown>): Promise<string[]> {
  const last = crypto.randomUUID()
  await send(last)
  return (await texts(chat, last)).slice(0, -1)
}

/** Starts `catbird serve`, and returns both URLs of the group Team. */
export async function served(t: TestContext, catbird: Command) {
  const serve = catbird.start(t, 'serve', '--listen', '0')
  await serve.line()
  return { serve, hook: await catbird.ok('hook', 'Team'), read: await catbird.ok('hook', 'Team', '--read') }
}

/** Returns the status and the text of the answer. */
export async function post(url: string, body: string | Buffer, headers: Record<string, string> = {}): Promise<string> {
  const response = await fetch(url, { method: 'POST', body: new Uint8Array(Buffer.from(body)), headers })
  return `${String(response.status)} ${(await response.text()).trim()}`
}

/** Returns a function that waits for the next message of a chat, and gives it with the content of its files. */
export function inboxOf(chat: Conversation) {
  const messages = chat.messages({ from: chat.info.messageCount, signal: AbortSignal.timeout(120_000) })
  return async () => {
    const { value } = await messages.next()
    const entry = (value && (await chat.entry(value.id))) ?? assert.fail('no message has arrived')
    const contents = await Promise.all(entry.files.map(async file => Buffer.from(await chat.downloadBytes(file))))
    return { ...entry, contents }
  }
}
