// tier: long, unifiedpush
// Run by `make test STEP=unifiedpush`, which installs ntfy.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import type { ReadableStream } from 'node:stream/web'
import { test, type TestContext } from 'node:test'
import { parsePush, readPush } from '@catbird/client/push'
import { joined, newDirectory, open } from './support/clients.js'
import { eventually, newReceiver } from './support/pushservice.js'

async function startNtfy(t: TestContext): Promise<string> {
  const program = process.env.NTFY
  assert.ok(program, 'set NTFY to the path of ntfy, or run make test STEP=unifiedpush')
  const probe = createServer().listen(0, '127.0.0.1')
  await once(probe, 'listening')
  const address = `127.0.0.1:${String((probe.address() as AddressInfo).port)}`
  await once(probe.close(), 'close')

  // The file keeps ntfy from reading the machine's settings. As on ntfy.sh, a topic needs a subscriber.
  const settings = `${newDirectory()}.yml`
  writeFileSync(settings, `listen-http: "${address}"\nlog-level: warn\nvisitor-subscriber-rate-limiting: true\n`)
  const ntfy = spawn(program, ['serve', '--config', settings], { stdio: ['ignore', 'ignore', 'inherit'] })
  t.after(() => ntfy.kill())
  await eventually(() => fetch(`http://${address}/v1/health`))
  return `http://${address}`
}

test('ntfy delivers a push as a UnifiedPush server', { timeout: 180_000 }, async t => {
  const topic = `${await startNtfy(t)}/upCatbird12345`
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const chat = await alice.create({ members: [bob.did] })
  await joined(bob, chat.id)

  const { body } = await fetch(`${topic}/json`) // what the distributor on the phone does
  assert.ok(body)
  const stream = Readable.fromWeb(body as ReadableStream)
  t.after(() => stream.destroy())
  const { keys, decrypt } = newReceiver()
  await bob.subscribePush({ endpoint: `${topic}?up=1`, keys }, { serverKey: await bob.pushKey() })
  await bob.close()
  await chat.post('Hello')

  for await (const line of createInterface(stream)) {
    const { event, message } = JSON.parse(line) as { event: string; message: string }
    const push = event === 'message' ? parsePush(decrypt(Buffer.from(message, 'base64'))) : undefined
    if (push?.kind !== 'message') continue
    const shown = await readPush(bob.options, push)
    assert.deepEqual([shown?.sender, shown?.text, push.badge], [alice.did, 'Hello', 1])
    return
  }
  assert.fail('ntfy has closed the stream')
})
