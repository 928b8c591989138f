// Runs the examples of the guide, exactly as they are printed. The first bot is in handler.test.ts.
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { test, type TestContext } from 'node:test'
import { pathToFileURL } from 'node:url'
import type { TimelineEntry } from '@catbird/client'
import { randomId } from '../src/base/bytes.js'
import { joined, open, pair, texts, until } from './support/clients.js'

const sections = readFileSync('README.md', 'utf8').split(/^## /m)

/** Runs the examples under a heading as one module, with `names` in scope. Returns the arguments of all calls of show(). */
async function run(heading: string, names: object): Promise<unknown[]> {
  const { transform } = await import('esbuild')
  const section = sections.find(text => text.startsWith(`${heading}\n`)) ?? ''
  const examples = Array.from(section.matchAll(/```ts\n(.*?)```/gs), ([, code]) => code)
  assert.notEqual(examples.length, 0, `the guide has no example under "${heading}"`)
  const shown: unknown[] = []
  const scope = { ...names, show: (...values: unknown[]) => shown.push(...values) }
  const id = `guide${randomId()}`
  Object.assign(globalThis, { [id]: scope })
  const source = `const { ${Object.keys(scope).join()} } = globalThis.${id}\n${examples.join('\n')}`
  const path = resolve(`build/guide/${id}.js`) // Inside the package, so that it can import the package by name.
  mkdirSync('build/guide', { recursive: true })
  writeFileSync(path, (await transform(source, { loader: 'ts', format: 'esm' })).code)
  await import(pathToFileURL(path).href)
  return shown
}

async function scene(t: TestContext) {
  const { alice, bob, aliceChat, bobChat } = await pair(t)
  return { names: { me: alice, chat: aliceChat, bob: bob.did, options: alice.options }, bob, bobChat }
}

const messagesIn = (entries: unknown) => (entries as TimelineEntry[]).filter(entry => entry.kind === 'message')

test('the examples of the guide', async t => {
  const { names, bob, bobChat } = await scene(t)

  await t.test('push notifications', async () => {
    await bobChat.post('Hello')
    assert.deepEqual(await run('Push notifications', names), [`${bob.did}: Hello`])
  })

  await t.test('replies, reactions and the timeline', async () => {
    const [entries] = await run('Replies, reactions and the timeline', names)
    const [, edited, deleted] = messagesIn(entries)
    assert.deepEqual(
      [edited?.text, edited?.reactions[0]?.emoji, deleted?.deleted],
      ['Climbing on Thursday?', '🧗', true],
    )
  })

  await t.test('files', async () => {
    const [name, file] = (await run('Files', names)).slice(-2)
    assert.deepEqual([name, await (file as Blob).text()], ['summit.jpg', '…'])
  })

  await t.test('history', async () => {
    assert.match(String((await run('History on a new device', names)).at(-1)), /^[1-9]\d* messages restored$/)
  })

  await t.test('the inbox', async () => {
    const shown = await run('Inbox and direct conversations', names)
    await until(names.me, 'change', () => shown.includes('Are you coming?'))
    assert.equal(shown[shown.indexOf('Are you coming?') - 1], bob.did)
  })

  await t.test('polls and your own content', async () => {
    const [votes, value] = await run('Polls and your own content', names)
    assert.equal(votes, '0 to 1')
    assert.deepEqual(value, { grade: '6a' })
  })

  await t.test('a bot that greets', async () => {
    const [bot, carol] = await Promise.all([open(t), open(t)])
    const running = run('A bot that greets', { me: bot })
    await names.chat.add(bot.did)
    await until(bot, 'change', () => bot.conversations().some(({ info }) => info.accepted))
    await names.chat.add(carol.did)
    const greeting = `Welcome, ${carol.did}!`
    assert.deepEqual(await texts(await joined(carol, names.chat.id), greeting), [greeting])
    await Promise.all([bot.close(), running])
  })
})
