// tier: long, browsers
// Each engine records a voice note from its made-up microphone, and plays those of all three.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { Catbird, memoryStore, trustOnFirstUse } from '@catbird/client'
import { ALL_FORMATS, BufferSource, Input } from 'mediabunny'
import { Cluster } from '../../../typescript/test/support/cluster.js'
import { startChromium, startFirefox } from './puppeteer.js'
import { eventually, User } from './user.js'
import { startWebKit } from './webkit.js'

const ENGINES = [
  ['Chromium', 'alice', startChromium],
  ['Firefox', 'bob', startFirefox],
  ['WebKit', 'carol', startWebKit],
] as const

/** Runs in the page: presses the two buttons of a note, seeks to its middle, and waits for its end. */
async function playRest(index: number) {
  const audio = document.querySelectorAll('audio')[index]!
  const next = (type: string) =>
    new Promise((resolve, reject) => {
      audio.addEventListener(type, resolve)
      setTimeout(
        () => reject(new Error(`no event ${type} of note ${index} at ${audio.currentTime} s: ${audio.error?.message}`)),
        20_000,
      )
    })
  if (audio.readyState === 0) await next('loadedmetadata')
  const { duration } = audio
  for (const [i, button] of [...audio.parentElement!.querySelectorAll('button')].entries()) {
    button.click()
    while (audio.currentTime < 0.2 + 0.6 * i) await next('timeupdate')
  }
  audio.currentTime = duration / 2
  await next('seeked')
  const from = audio.currentTime
  await next('ended')
  return { duration, from, speed: audio.playbackRate }
}

/** Firefox plays nothing without a loudspeaker. */
async function startLoudspeaker(t: TestContext): Promise<void> {
  const home = mkdtempSync(join(tmpdir(), 'catbird-sound-'))
  const socket = join(home, 'socket')
  const modules = ['module-null-sink norewinds=1', `module-native-protocol-unix socket=${socket} auth-anonymous=1`]
  const env = { PATH: process.env.PATH, HOME: home, XDG_RUNTIME_DIR: home }
  const server = spawn('pulseaudio', ['-n', '--exit-idle-time=600', ...modules.map(one => `--load=${one}`)], {
    env,
    stdio: 'ignore',
  })
  const exited = once(server, 'exit')
  t.after(async () => {
    server.kill()
    await exited
    rmSync(home, { recursive: true, force: true })
  })
  await eventually('the sound server', () => existsSync(socket))
  process.env.PULSE_SERVER = `unix:${socket}`
}

test('voice notes', async t => {
  await startLoudspeaker(t)
  const cluster = await Cluster.start({ HISTORY_QUOTA_BYTES: '0' }, 1, 'build/demo')
  const [did, service] = ['did:example:dana', cluster.url]
  const token = () => cluster.token(did)
  const dana = await Catbird.open({
    service,
    did,
    token,
    deviceId: 'a',
    store: memoryStore(),
    identity: trustOnFirstUse(),
  })
  t.after(() => dana.close().finally(() => cluster.close()))
  const chat = await dana.create({ name: 'Choir' })
  const users = new Map<string, User>()
  const lengths: number[] = []
  for (const [engine, name, start] of ENGINES) {
    const driver = await start()
    t.after(() => driver.close())
    const user = new User(await driver.newTab())
    await user.tab.goto(`${service}/?user=${name}&plain`)
    await eventually('the invitation', () => chat.add(`did:example:${name}`).then(() => true))
    await user.clicks('Choir', 'nav a')
    await user.clicks('^Accept$')
    users.set(engine, user)
  }
  for (const [engine, user] of users)
    await t.test(`${engine} records one that states its length`, async t => {
      t.after(() => user.tab.screenshot(`build/shots/voice-${engine}.png`))
      const before = chat.info.lastMessage?.id
      await user.clicks('^Record a voice note$')
      await user.sees('[role=timer]', '0:(0[4-9]|[1-5])')
      await user.clicks('^Stop recording$')
      await user.clicks('^Send$')
      await eventually('the note', () => chat.info.lastMessage?.id !== before)
      const file = (await chat.entry(chat.info.lastMessage!.id))!.files[0]!
      const bytes = await chat.downloadBytes(file)
      writeFileSync(`build/shots/${engine}-${file.name}`, bytes)
      const input = new Input({ source: new BufferSource(bytes), formats: ALL_FORMATS })
      const length = (await input.getDurationFromMetadata()) ?? 0
      lengths.push(length)
      t.diagnostic(`${file.name}: ${file.size} bytes, ${length} s`)
      assert.ok(length > 2)
    })
  for (const [engine, user] of users)
    await t.test(`${engine} shows the length of each, seeks in it, and plays it faster`, async () => {
      await eventually('the players', async () => (await user.texts('audio')).length === lengths.length)
      for (const [i, length] of lengths.entries()) {
        const { duration, from, speed } = await user.tab.run(playRest, i)
        assert.ok(Math.abs(duration - length) < 0.5 && Math.abs(from - length / 2) < 0.5, `${from} of ${duration} s`)
        assert.equal(speed, 1.5)
      }
    })
})
