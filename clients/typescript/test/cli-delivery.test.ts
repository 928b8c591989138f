// tier: more
// What the command `catbird` acknowledges arrives, and says what was sent.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { appendFileSync, mkdirSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { newDirectory, texts } from './support/clients.js'
import { Command } from './support/command.js'
import { bareJpeg, photo, SECRET, video } from './support/photos.js'
import { inboxOf, post, served, team, textsOf } from './support/team.js'
import { long } from './support/tier.js'

const JSON_TYPE = { 'content-type': 'application/json' }

function fileWith(name: string, content: string | Buffer): string {
  const directory = newDirectory()
  mkdirSync(directory)
  writeFileSync(join(directory, name), content)
  return join(directory, name)
}

const preloading = (catbird: Command, code: string) =>
  new Command(catbird.home, catbird.program.toSpliced(1, 0, `--import=${fileWith('preload.mjs', code)}`))

/** Returns a command for which the server refuses the methods that `refuse` was last given, with these bodies. */
function refusable(catbird: Command) {
  const path = fileWith('refusals.json', '{}')
  const code = `import { readFileSync } from 'node:fs'
    const { fetch } = globalThis
    globalThis.fetch = async (url, init) => {
      const refusal = JSON.parse(readFileSync(${JSON.stringify(path)}, 'utf8') || '{}')[String(url).split('.').at(-1)]
      return refusal ? Response.json(refusal, { status: 400 }) : fetch(url, init)
    }`
  const refuse = (refusals: Record<string, object>) => {
    writeFileSync(path, JSON.stringify(refusals))
  }
  return { refused: preloading(catbird, code), refuse }
}

/** Repeats a request as its sender would, until the answer matches. */
async function repeat(request: () => Promise<string>, expected: RegExp): Promise<void> {
  for (let left = 300, answer; !expected.test((answer = await request())); await sleep(200)) assert(left-- > 0, answer)
}

test('send changes no text, and reveals no location', async t => {
  const { catbird, chat } = await team(t)
  const { hook } = await served(t, catbird)
  const next = inboxOf(chat)
  for (const input of [
    Buffer.from('Größe', 'latin1'),
    Buffer.from('\ufeffsize', 'utf16le'),
    Buffer.from('size', 'utf16le'),
  ]) {
    assert.equal((await catbird.run(['send', 'Team'], input)).code, 0)
    assert.partialDeepStrictEqual(await next(), { text: '', contents: [input] })
  }
  await catbird.fails(['send', 'Team', 'Gr\ufffde'], /not UTF-8/)
  await catbird.run(['send', 'Team'], '\ufefffailed\rok\u2028too')
  assert.equal((await next()).text, 'failed\nok\u2028too')

  const heic = fileWith('a.heic', `\0\0\0\x18ftypheic${SECRET}`)
  await catbird.fails(['send', 'Team', 'x', '-f', heic], /nothing was sent: a.heic: .* --keep-metadata/)
  const files = [fileWith('a.jpg', photo), fileWith('a.mp4', video()), fileWith('a.bin', `\0${SECRET}`)]
  await catbird.ok('send', 'Team', 'x', ...files.flatMap(path => ['-f', path]))
  const { contents } = await next()
  assert.deepEqual([contents[0], contents.map(bytes => bytes.includes(SECRET))], [bareJpeg, [false, false, true]])
  await catbird.ok('send', 'Team', 'x', '-f', files[0]!, '-f', heic, '--keep-metadata')
  assert.deepEqual((await next()).contents[0], photo)
  await catbird.run(['send', 'Team'], photo)
  assert.partialDeepStrictEqual(await next(), { files: [{ name: 'output.jpg' }], contents: [bareJpeg] })
  assert.deepEqual([await post(`${hook}?file=a.jpg`, photo), (await next()).contents], ['200 ok', [bareJpeg]])
  await post(`${hook}?file=a.jpg&keep-metadata`, photo)
  assert.deepEqual((await next()).contents, [photo])
  assert.match(await post(`${hook}?file=a.jpg`, photo.subarray(0, -50)), /^415 .*keep-metadata/)
  assert.deepEqual(readdirSync(join(catbird.home, 'catbird-spool')), [])
})

test('a large file takes at most three times its size in memory, and a larger one is refused unread', long, async t => {
  const { catbird } = await team(t)
  const measured = preloading(catbird, `process.on('exit', () => console.log(process.resourceUsage().maxRSS / 1024))`)
  async function send(mebibytes: number) {
    const path = fileWith('a.bin', randomBytes(1 << 20))
    truncateSync(path, mebibytes << 20)
    const { stdout, stderr, code } = await measured.run(['send', 'Team', 'x', '--file', path])
    t.diagnostic(`${String(mebibytes)} MiB: ${stdout.trim()} MiB of memory`)
    return { memory: Number(stdout), stderr, code }
  }
  const [empty, large, refused] = [await send(0), await send(45), await send(250)]
  assert.deepEqual([large.code, refused.code], [0, 1])
  assert.match(refused.stderr, /nothing was sent: .*(at most|large|limit)/)
  assert(large.memory - empty.memory <= 3 * 45 && refused.memory - empty.memory <= 3 * 45)
})

test('a large outage becomes a shortened message with a file, or a whole one if the server takes no files', async t => {
  const { catbird, chat } = await team(t)
  const { refused, refuse } = refusable(catbird)
  const { serve, hook } = await served(t, refused)
  const next = inboxOf(chat)
  const names = Array.from({ length: 300 }, (_, i) => `Down${String(i)}`)
  const annotations = { summary: 'The host does not respond. '.repeat(40) }
  const body = JSON.stringify({ alerts: names.map(alertname => ({ labels: { alertname }, annotations })) })
  assert.equal(await post(hook, body, JSON_TYPE), '200 ok')
  const { text, contents } = await next()
  assert.match(text, /^300 alerts\n\nDown0\n[^]{3000,4000}\n…$/)
  assert.deepEqual(String(contents[0]).match(/Down\d+/g), names)

  refuse({ createUpload: { error: 'UploadsDisabled', message: 'no files here' } })
  assert.equal(await post(hook, body, JSON_TYPE), '200 ok')
  assert.deepEqual((await next()).text.match(/Down\d+/g), names)
  assert.equal(await post(`${hook}?file=a.txt`, 'a'), '403 no files here')
  for (let i = 0; i < 3; i++) assert.match(await post(hook, '{}', JSON_TYPE), /^400 /)
  await serve.stop()
  assert.match(await serve.stderr, /with 403: no files here\n.* with 400: .*\n.* with 400: .* \(repeated: 2\)\n/)
  assert(!(await serve.stderr).includes(hook.slice(-20)))
})

test("webhooks wait in order while the server's disk or the account's quota is full", long, async t => {
  const { catbird, chat } = await team(t)
  const { refused, refuse } = refusable(catbird)
  const { serve, hook } = await served(t, refused)
  const sent: string[] = []
  async function alert(): Promise<string> {
    const text = String(sent.length)
    const answer = await post(hook, text, { 'idempotency-key': text })
    if (answer === '200 ok') sent.push(text)
    return answer
  }
  refuse({ sendMessage: { error: 'QuotaExceeded', reason: 'StorageFull', message: 'the storage is full' } })
  while ((await alert()) === '200 ok') assert(sent.length <= 100)
  await repeat(alert, /^503 the outbox of the chat is full/)
  refuse({})
  assert.deepEqual(await texts(chat, sent.at(-1)), sent)

  refuse({ sendMessage: { error: 'QuotaExceeded', message: 'your quota is used up' } })
  await repeat(alert, /^503 /)
  await serve.stop('SIGKILL')
  assert.match(await serve.stderr, /earlier messages still wait, because your quota is used up/)
  await refused.fails(['send', 'Team', 'never'], /nothing was sent: earlier messages still wait/)
  refuse({})
  assert.deepEqual(await textsOf(chat, last => catbird.ok('send', 'Team', last)), sent)
})

test('serve refuses webhooks while its own disk is full, and then goes on', async t => {
  const { catbird, chat } = await team(t)
  const [path, home] = [new URL(await catbird.ok('hook', 'Team')).pathname, newDirectory()]
  mkdirSync(home)
  const script = 'mount -t tmpfs -o size=8m,mode=700 tmpfs "$0" && cp -r "$1/." "$0" && shift && exec "$@"'
  const onSmallDisk = ['-Urm', 'sh', '-c', script, home, catbird.home]
  if (spawnSync('unshare', [...onSmallDisk, 'true']).status !== 0) {
    t.skip('NOT RUN: it needs Linux and the right to mount a tmpfs in a user namespace')
    return
  }
  const serve = new Command(home, ['unshare', ...onSmallDisk, ...catbird.program]).start(t, 'serve', '--listen', '0')
  const origin = /http:\S+\d/.exec(await serve.line())?.[0] ?? ''
  const health = async () => String((await fetch(`${origin}/health`)).status)
  const alert = (text: string) => post(origin + path, text, { 'idempotency-key': text })
  assert.deepEqual([await health(), await alert('before')], ['200', '200 ok'])
  await texts(chat, 'before')

  const filler = `/proc/${String(serve.pid)}/root${home}/filler`
  assert.throws(() => writeFileSync(filler, Buffer.alloc(8 << 20)), { code: 'ENOSPC' })
  await chat.post('The device cannot store this.')
  await repeat(health, /503/)
  // Closing the store can free space. A webhook that is acknowledged meanwhile must arrive too.
  const during: string[] = []
  await repeat(() => {
    assert.throws(() => appendFileSync(filler, Buffer.alloc(8 << 20)), { code: 'ENOSPC' })
    during.push(`during ${String(during.length)}`)
    return alert(during.at(-1)!)
  }, /^503 /)
  rmSync(filler)
  await repeat(() => alert(during.at(-1)!), /^200 /)
  assert.deepEqual(await texts(chat, during.at(-1)!), ['before', 'The device cannot store this.', ...during])
  assert.deepEqual([await health(), await serve.stop()], ['200', 0])
  assert.match(await serve.stderr, /no space left/)
})
