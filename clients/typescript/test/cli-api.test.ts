// tier: more
// The HTTP API of `catbird serve`, the commands for groups, and the bots of the guide.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { test, type TestContext } from 'node:test'
import { promisify } from 'node:util'
import type { ShownMessage } from '../src/cli/reading.js'
import { joined, newDirectory, open, reaches, texts, until } from './support/clients.js'
import { Command } from './support/command.js'
import { handleOf, PASSWORD } from './support/httppds.js'
import { account, inboxOf, post, served, team } from './support/team.js'
import { long } from './support/tier.js'

const parse = (line: string) => JSON.parse(line) as ShownMessage
const poll = async (url: string, query = '') =>
  (await (await fetch(`${url}?poll&${query}`)).text()).split('\n').filter(Boolean).map(parse)
const statusOf = async (url: string) => (await fetch(url, { method: 'GET' })).status

async function follow(url: string) {
  const { body } = await fetch(url)
  const lines = createInterface(Readable.from(body as unknown as AsyncIterable<Uint8Array>))[Symbol.asyncIterator]()
  return async () => parse(String((await lines.next()).value))
}

test('a program reads a chat from its position, fetches files, and answers', async t => {
  const { did, catbird, ann, chat } = await team(t)
  const { serve, hook, read } = await served(t, catbird)
  let next = await follow(`${read}?after=`)
  await chat.post({ text: 'one\u2028', files: [new File(['<script>'], 'ä b.html')], mentions: [did] })
  const first = await next()
  assert.partialDeepStrictEqual(first, { text: 'one\u2028', from: handleOf(ann.did), own: false, mentions: [did] })
  for (const name of [`${first.id}/0`, 'ä b.html']) {
    const file = await fetch(`${read}/${name}`)
    assert.deepEqual([file.headers.get('content-type'), await file.text()], ['application/octet-stream', '<script>'])
  }

  const arrived = inboxOf(chat)
  const query = new URLSearchParams({ file: 'a.csv', text: 'Größe', reply: first.id, mention: handleOf(ann.did) })
  assert.equal(await post(`${hook}?${String(query)}`, 'a;b'), '200 ok')
  const answer = { text: 'Größe', replyTo: { id: first.id }, mentions: [ann.did], contents: [Buffer.from('a;b')] }
  assert.partialDeepStrictEqual(await arrived(), { ...answer, files: [{ name: 'a.csv', type: 'text/csv' }] })
  await post(hook, `@${handleOf(ann.did)}, ask @stranger.test`)
  assert.deepEqual((await arrived()).mentions, [ann.did])
  assert.match(await post(`${hook}?reply=nonsense`, 'x'), /^400 a message id/)
  assert.match(await post(`${hook}?text=Gr%F6%DFe`, 'x'), /^400 .*charset/)
  assert.equal((await next()).own, true)
  const { position } = await next()

  // Each URL has one right, for one chat.
  const other = await ann.create({ name: 'Other', members: [did] })
  await catbird.ok('join', other.id)
  const otherRead = await catbird.ok('hook', 'Other', '--read')
  const urls = [hook, `${hook}/${first.id}/0`, `${otherRead}/${first.id}/0`, `${read}/${first.id}/1`]
  urls.push(`${otherRead}?after=${position}`, `${read}?after=${position}99`, `${read}?after=x${position}`)
  assert.deepEqual(await Promise.all(urls.map(statusOf)), [405, 404, 404, 404, 400, 400, 400])
  assert.match(await post(read, 'x'), /^405 /)

  // It misses nothing across a crash and a replacement.
  await serve.stop('SIGKILL')
  await chat.send('two')
  const successor = await chat.replace()
  await successor.post('three')
  await catbird.start(t, 'serve', '--listen', new URL(read).port).line()
  next = await follow(`${read}?after=${position}`)
  assert.deepEqual([(await next()).text, (await next()).text], ['two', 'three'])
  const textsIn = async (query: string) => (await poll(read, query)).map(({ text }) => text)
  assert.deepEqual([await textsIn(`after=${position}`), await textsIn('last=1')], [['two', 'three'], ['three']])
  assert.equal((await textsIn('')).length, 5)

  await catbird.ok('hook', 'Team', '--renew')
  await successor.post('secret')
  await assert.rejects(next())
  assert.equal(await statusOf(read), 404)
})

async function signedIn(t: TestContext) {
  const { did, catbird, login } = await account(t)
  await catbird.run(login, '', { CATBIRD_PASSWORD: PASSWORD })
  const directory = newDirectory()
  mkdirSync(directory)
  return { did, directory, catbird: new Command(catbird.home, undefined, directory) }
}

test('the command creates a group, adds and removes members, saves a file, and leaves', long, async t => {
  const [{ catbird, directory }, ann, bob] = await Promise.all([signedIn(t), open(t), open(t)])
  const id = await catbird.ok('create', 'Team', handleOf(ann.did))
  await catbird.fails(['create', ' team'], new RegExp(`${id} already has this name`))
  const chat = await joined(ann, id)
  await catbird.fails(['remove', 'Team', ann.did, bob.did], /is not a member, so nobody was removed/)
  await catbird.ok('add', 'Team', `@${handleOf(bob.did)}`)
  await joined(bob, id)
  await catbird.ok('remove', 'Team', handleOf(bob.did))
  await reaches(bob, id, 'removed')

  await chat.post({ files: [new File(['data'], 'a.txt')] })
  assert.equal(await catbird.ok('save', 'Team', 'a.txt'), 'a.txt')
  assert.equal(readFileSync(join(directory, 'a.txt'), 'utf8'), 'data')
  await catbird.fails(['save', 'Team', 'a.txt'], /a.txt exists: choose a path/)
  assert.equal(await catbird.ok('save', 'Team', 'a.txt', '-o', '-'), 'data')
  await catbird.ok('leave', 'Team')
  await until(ann, 'change', () => chat.info.members.join() === ann.did)
})

test('the command answers requests to join, and a new member reads the last ten messages', long, async t => {
  const [{ catbird, did }, guest, ann, eve] = await Promise.all([signedIn(t), signedIn(t), open(t), open(t)])
  const id = await catbird.ok('create', 'Team', ann.did, '--history')
  const chat = await joined(ann, id)
  await Promise.all(Array.from({ length: 12 }, (_, i) => chat.post(String(i))))
  const link = await catbird.ok('link', 'Team', '--app', 'https://chat.example.org')
  await guest.catbird.ok('join', link)
  await eve.askToJoin(link)
  assert.deepEqual(await Promise.all([guest.catbird.ok('chats'), catbird.ok('chats')]), [
    `-  Team  (${handleOf(did)} has yet to let this account in)`,
    `${id}  Team  (2 members, 2 asking to join)`,
  ])
  await guest.catbird.ok('leave', 'team')
  assert.equal(await catbird.ok('chats'), `${id}  Team  (2 members, 1 asking to join)`)
  await guest.catbird.ok('join', link)
  await catbird.ok('refuse', 'Team', handleOf(eve.did))
  await catbird.fails(['admit', 'Team', eve.did], /has no request/)
  assert.match(await catbird.ok('requests', 'Team'), new RegExp(`^${handleOf(guest.did)} .*$`))
  await catbird.ok('admit', 'Team', handleOf(guest.did))

  const tail = guest.catbird.start(t, 'tail', 'Team', '--json')
  for (let i = 2; i < 12; i++) assert.equal(parse(await tail.line()).text, String(i))
  await chat.post('new')
  assert.equal(parse(await tail.line()).text, 'new')
  await catbird.ok('link', 'Team', '--off')
  await assert.rejects(eve.askToJoin(link), { code: 'LinkNotFound' })
})

for (const language of ['go', 'sh'])
  test(`the guide's bot in ${language} answers each message once, although it and serve are killed`, long, async t => {
    const { did, catbird, chat } = await team(t)
    const started = await served(t, catbird)
    const guide = readFileSync('../../docs/command.md', 'utf8')
    const [cwd, env] = [newDirectory(), { ...process.env, HOOK_URL: started.hook, READ_URL: started.read }]
    mkdirSync(cwd)
    writeFileSync(
      join(cwd, `bot.${language}`),
      new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 's').exec(guide)?.[1] ?? '',
    )
    if (language === 'go') await promisify(execFile)('go', ['build', 'bot.go'], { cwd })
    function startBot() {
      const bot = spawn('sh', language === 'go' ? ['-c', './bot'] : ['bot.sh'], {
        cwd,
        env,
        detached: true,
        stdio: 'ignore',
      })
      const exited = once(bot, 'exit')
      async function kill(): Promise<void> {
        if (bot.exitCode === null && !bot.signalCode) process.kill(-bot.pid!, 'SIGKILL')
        await exited
      }
      t.after(kill)
      return kill
    }
    const asked = Array.from({ length: 12 }, (_, i) => `${String(i)} "Größe" \\n & $HOME\n100%`)
    const answerTo = (i: number) => `You wrote: ${String(asked[i])}`
    let [kill, serve] = [startBot(), started.serve]
    for (let i = 0; i < asked.length; i += 4) {
      await Promise.all(asked.slice(i, i + 4).map(text => chat.post(text)))
      await texts(chat, answerTo(i))
      if (i === 4) {
        await serve.stop('SIGKILL')
        serve = catbird.start(t, 'serve', '--listen', new URL(started.hook).port)
      } else {
        await kill()
        kill = startBot()
      }
    }
    await chat.post('end')
    await texts(chat, 'You wrote: end')
    const timeline = await chat.timeline()
    timeline.close()
    const answers = timeline.entries.filter(entry => entry.kind === 'message').filter(({ sender }) => sender === did)
    const expected = [...asked, 'end'].map(text => [`You wrote: ${text}`, text])
    assert.deepEqual(
      answers.map(({ text, replyTo }) => [text, replyTo?.text]),
      expected,
    )
  })
