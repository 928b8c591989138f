// tier: more
// The command `catbird`, in real processes. test/pds/cli.test.ts has the real PDS and Alertmanager.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { test } from 'node:test'
import { cluster, joined, newDid, newDirectory, open, texts, until } from './support/clients.js'
import { handleOf, PASSWORD } from './support/httppds.js'
import { account, team, textsOf } from './support/team.js'
import { long } from './support/tier.js'

const numbered = (count: number, prefix: string) => Array.from({ length: count }, (_, i) => `${prefix} ${String(i)}`)

test('the command signs in, and keeps its device private', async t => {
  const { did, login, catbird } = await account(t)
  await catbird.fails(['chats'], /run catbird login/)
  await catbird.fails(login, /CATBIRD_PASSWORD/)
  await catbird.fails([...login, '--password-file', '-'], /Invalid identifier or password/, 'wrong')
  await catbird.fails(login.with(1, 'nobody.example.org'), /no account has the handle/)
  const at = (service: string) => [...login.slice(0, 3), service, ...login.slice(6), '--password-file', '-']
  const { host } = new URL(cluster.url)
  await catbird.fails(at(host), new RegExp(`cannot reach the server at https://${host} .* write http://`), PASSWORD)
  const app = createServer((_, response) => response.end('<!doctype html>')).listen(0, '127.0.0.1')
  t.after(() => app.close())
  await once(app, 'listening')
  const appUrl = `http://127.0.0.1:${String((app.address() as AddressInfo).port)}`
  await catbird.fails(at(appUrl), new RegExp(`${appUrl} does not identify itself .* --service-did`), PASSWORD)
  for (let i = 0; i < 2; i++) {
    const { code, stdout, stderr } = await catbird.run([...login, '--password-file', '-'], `\ufeff${PASSWORD}\r\n`)
    assert.equal(code, 0, stderr)
    assert(stdout.startsWith(`Signed in as @${handleOf(did)}.`), stdout)
  }
  await catbird.fails(login.with(1, newDid()), /run catbird logout/)
  const devices = async () => (await cluster.call<{ devices: unknown[] }>(did, 'getDevices', {})).devices.length
  assert.equal(await devices(), 1)
  for (const name of ['', ...readdirSync(catbird.home, { recursive: true, encoding: 'utf8' })]) {
    const path = join(catbird.home, name)
    assert.equal(statSync(path).mode & 0o077, 0, name)
    assert(!statSync(path).isFile() || !readFileSync(path).includes(PASSWORD), name)
  }
  for (const name of ['hooks', 'store']) mkdirSync(join(catbird.home, name))
  await catbird.ok('logout')
  assert.deepEqual([await devices(), readdirSync(catbird.home)], [0, ['hooks', 'store']])
})

test('the command sends to the chat that is meant, and accepts no invitation by itself', async t => {
  const { did, catbird, ann, chat } = await team(t)
  const directory = newDirectory()
  mkdirSync(directory)
  writeFileSync(join(directory, 'report.html'), '<p>')
  const output = '\x1b[32mok\x1b[0m\r\n10%\r100%\n'
  assert.equal((await catbird.run(['send', ' team', '--file', join(directory, 'report.html')], output)).code, 0)
  await until(ann, 'change', () => chat.info.lastMessage)
  const { text, files: [file] = [] } = (await chat.entry(chat.info.lastMessage!.id)) ?? {}
  assert.deepEqual([text, file?.name, file?.type], ['ok\n100%', 'report.html', 'text/html'])
  assert.equal(await (await chat.download(file!)).text(), '<p>')
  await catbird.fails(['send', 'Team'], /nothing to send/, ' \n')
  await catbird.fails(['send', 'Team', 'run', 'with', '-h'], /unknown option '-h'\nWrite -- before [^\n]*\n$/)
  await catbird.fails(['send', 'Team', '--file', 'package.json', 'build.js'], /build.js is a file/)
  const log = numbered(120_000, 'line').join('\n')
  assert.equal((await catbird.run(['send', 'Team', 'Failed:', '-'], log)).code, 0)
  await until(ann, 'change', () => chat.info.lastMessage?.text.startsWith('Failed:\n…\nline '))
  const long = await chat.entry(chat.info.lastMessage!.id)
  assert.deepEqual([long!.text.slice(-11), long!.files[0]?.size], ['line 119999', log.length])
  await catbird.fails(['send', 'Team', 'x', '-f', directory], /cannot read/)

  const eve = await open(t)
  const [group, direct] = [await eve.create({ name: 'Team', members: [did] }), await eve.direct(did)]
  await catbird.fails(['send', group.id, 'secret'], /run catbird join/)
  const ops = await eve.create({ name: 'Ops Room', members: [did] })
  await catbird.fails(['send', 'Ops Room', 'secret'], new RegExp(`nothing was sent: .* run catbird join ${ops.id}`))
  await catbird.fails(['send', handleOf(eve.did), 'secret'], /run catbird join/)
  assert.deepEqual(await catbird.run(['send', 'Team', 'to', 'Ann']), { code: 0, stdout: '', stderr: '' })
  await texts(chat, 'to Ann')
  assert.deepEqual([await group.invitees(), await direct.invitees()], [[did], [did]])
  assert.match(await catbird.ok('chats'), new RegExp(`${group.id} .*invitation from ${handleOf(eve.did)}`))

  await catbird.ok('join', group.id)
  await catbird.fails(['send', 'Team', 'secret'], /ambiguous/)
  await group.setProfile({ name: handleOf(ann.did) })
  await catbird.fails(['send', handleOf(ann.did), 'secret'], /ambiguous/)
  await catbird.ok('send', `@${handleOf(ann.did)}`, 'hello')
  const [invitation] = await until(ann, 'change', () => ann.inbox().length > 1 && ann.inbox().filter(c => c !== chat))
  await texts(await joined(ann, invitation!.id), 'hello')
  assert.deepEqual(await textsOf(group, last => catbird.ok('send', group.id, last)), [])
  await chat.setProfile({ announce: true })
  await catbird.fails(['send', chat.id, 'unasked'], /only admins/)
  await chat.remove(did)
  await catbird.fails(['send', chat.id, 'late'], /no longer in the chat/)
  await catbird.fails(['tail', chat.id], /no longer in the chat/)

  const { devices } = await cluster.call<{ devices: { deviceId: string }[] }>(did, 'getDevices', {})
  await cluster.call(did, 'removeDevice', { deviceId: devices[0]?.deviceId })
  await catbird.fails(['chats'], /^catbird: this device was removed: run catbird logout/)
  await catbird.ok('logout')
})

test('commands work side by side', long, async t => {
  const { did, catbird, ann, chat } = await team(t)
  const sendAll = (all: string[]) => Promise.all(all.map(text => catbird.ok('send', 'Team', text)))
  const [alone, beside] = [numbered(20, 'alone'), numbered(20, 'beside')]
  await sendAll(alone)
  const first = catbird.start(t, 'tail', 'Team', '--json', '--last', '1')
  assert.match((JSON.parse(await first.line()) as { text: string }).text, /^alone/)
  const second = catbird.start(t, 'tail', 'Team', '--last', '1')
  await second.line()

  const hostile = '\x1b]0;title\x07\u009b2J\u202e\n2027-01-01 12:00 boss.test: pay'
  await chat.post(hostile)
  const json = await first.line()
  assert.doesNotMatch(json, /[^ -~]/)
  assert.equal((JSON.parse(json) as { text: string }).text, hostile)
  assert.equal((await second.line()).slice(17), `${handleOf(ann.did)}: \\u001b]0;title\\u0007\\u009b2J\\u202e`)
  assert.equal(await second.line(), '    2027-01-01 12:00 boss.test: pay')

  // The first tail has opened the store. It is paused, and then dies while the others use the store.
  process.kill(first.pid!, 'SIGSTOP')
  const sending = sendAll(beside)
  const shown = [(await second.line()).split(': ')[1]]
  await first.stop('SIGKILL')
  await sending
  while (shown.length < beside.length) shown.push((await second.line()).split(': ')[1])
  assert.deepEqual(shown.sort(), beside.toSorted())
  const all = await textsOf(chat, last => catbird.ok('send', 'Team', last))
  assert.deepEqual(all.sort(), [...alone, ...beside, hostile].sort())
  assert.equal((await chat.devices(did)).length, 1)
  assert.equal(await second.stop(), 0)
})

test('send fails while the server lacks the message, which then arrives once', long, async t => {
  const { catbird, chat } = await team(t)
  const serve = catbird.start(t, 'serve', '--listen', '0')
  await serve.line()
  await catbird.ok('send', 'Team', 'before')
  process.kill(serve.pid!, 'SIGSTOP')
  await catbird.fails(['send', 'Team', 'while paused', '--timeout', '1'], /Is it paused/)
  process.kill(serve.pid!, 'SIGCONT')
  const url = await catbird.ok('hook', 'Team')
  const nodes = (await cluster.cluster()).nodes.map(({ name }) => name)
  await Promise.all(nodes.map(node => cluster.control(node, 'kill')))
  try {
    const { code, stderr } = await catbird.run(['send', 'Team', 'during', '--timeout', '2'])
    assert.deepEqual([code, /stays in the outbox/.test(stderr)], [1, true], stderr)
    assert.equal((await fetch(url, { method: 'POST', body: 'alert' })).status, 200)
    await serve.stop()
    assert.match(await serve.stderr, /cannot reach the server at http[^]*unsent messages in the outbox: 2\./)
    const { stdout, stderr: notes } = await catbird.run(['chats'])
    assert.match(notes + stdout, /cannot reach the server at http.*\n.*in the outbox: 2\..*\n.* Team /)
    assert.equal(await catbird.ok('hook', 'Team'), url)
  } finally {
    for (const node of nodes) await cluster.control(node, 'start')
  }

  // The waiting messages, the id and the URL follow a replacement.
  const successor = await chat.replace()
  await catbird.start(t, 'serve', '--listen', new URL(url).port).line()
  await texts(successor, 'alert')
  await catbird.ok('send', chat.id, 'after')
  const all = await textsOf(successor, body => fetch(url, { method: 'POST', body }))
  assert.deepEqual([await texts(chat, 'before'), all], [['before'], ['during', 'alert', 'after']])

  // An earlier version of the command has given the successor a second URL.
  assert.equal(await catbird.ok('hook', 'Team'), url)
  writeFileSync(join(catbird.home, 'catbird-hooks', successor.id), 'second')
  const urls = [url, new URL(`/${successor.id}/second`, url).href]
  const statuses = () => Promise.all(urls.map(async to => (await fetch(to, { method: 'POST', body: 'x' })).status))
  assert.deepEqual([await catbird.ok('hook', successor.id), await statuses()], [url, [200, 200]])
  urls.push(await catbird.ok('hook', 'Team', '--renew'))
  assert.deepEqual(await statuses(), [404, 404, 200])
})

test('a send alone waits for a server that restarts', long, async t => {
  const { catbird, chat } = await team(t)
  await catbird.ok('send', 'Team', 'before')
  const nodes = (await cluster.cluster()).nodes.map(({ name }) => name)
  await Promise.all(nodes.map(node => cluster.control(node, 'kill')))
  const sending = catbird.run(['send', 'Team', 'during'])
  try {
    // Another command gives up in the meantime, without a message.
    await catbird.fails(
      ['send', 'Team', 'never', '--timeout', '12'],
      new RegExp(`cannot reach the server at ${cluster.url}: waiting[^]*nothing was sent: no progress`),
    )
    const tail = catbird.start(t, 'tail', 'Team', '--last', '2')
    assert.match(await tail.line(), /: before$/)
    await tail.stop()
    assert.match(await tail.stderr, /cannot reach the server/)
  } finally {
    for (const node of nodes) await cluster.control(node, 'start')
  }
  assert.equal((await sending).code, 0, (await sending).stderr)
  assert.deepEqual(await texts(chat, 'during'), ['before', 'during'])
})

test('serve posts each webhook once, and only to the chat of its URL', async t => {
  const { did, catbird, ann, chat } = await team(t)
  let serve = catbird.start(t, 'serve', '--listen', '0')
  assert.match(await serve.line(), /http:\/\/127\.0\.0\.1:/)
  let url = await catbird.ok('hook', 'Team')
  async function post(body: string, key?: string, to = url): Promise<number> {
    const response = await fetch(to, { method: 'POST', body, headers: key ? { 'idempotency-key': key } : {} })
    await response.text()
    return response.status
  }
  const other = await ann.create({ name: 'Other', members: [did] })
  await catbird.ok('join', other.id)
  const otherUrl = await catbird.ok('hook', 'Other')
  assert.equal(await post('x', undefined, url.replace(chat.id, other.id)), 404)
  assert.equal(await post('x', undefined, url.slice(0, -1)), 404)
  assert.deepEqual([await post(' '), (await fetch(url)).status], [400, 405])
  const tail = catbird.start(t, 'tail', 'Other', '--last', '1')
  await other.setProfile({ announce: true })
  await other.post('Goodbye')
  await tail.line()
  assert.equal(await post('x', undefined, otherUrl), 403)
  await other.remove(did)
  assert.match(await tail.stderr, /no longer in the chat/)
  await catbird.fails(['hook', other.id], /no longer in the chat/)
  assert.equal(await post('x', undefined, otherUrl), 410)
  await other.add(did)
  while ((await post('x', undefined, otherUrl)) === 410) await catbird.ok('chats')
  const refusal = await fetch(otherUrl, { method: 'POST', body: 'x' })
  assert.deepEqual([refusal.status, /accept its invitation/.test(await refusal.text())], [503, true])

  const all = numbered(30, 'alert')
  const posting = all.map(text => post(text, text).catch(() => undefined))
  await Promise.race(posting)
  await serve.stop('SIGKILL')
  await Promise.all(posting)
  assert.equal((await serve.stderr).match(/was refused with 503: .* run catbird join/g)?.length, 1)
  serve = catbird.start(t, 'serve', '--listen', new URL(url).port)
  await serve.line()
  for (const text of all) assert.equal(await post(text, text), 200)
  assert.deepEqual((await textsOf(chat, post)).sort(), all.sort())

  const old = url
  url = await catbird.ok('hook', 'Team', '--renew')
  assert.deepEqual([await post('x', undefined, old), await post('renewed')], [404, 200])
  let status = 400
  for (let round = 0; round < 50 && status === 400; round++)
    status = Math.max(...(await Promise.all(numbered(100, '').map(() => post(' ')))))
  assert.equal(status, 503)
  assert.equal(await serve.stop(), 0)
})
