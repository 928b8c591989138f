// Records scenes/ with the released clients. DEMO must be the test/demo of release 0.6:
//
//     node build.js test/stores/record-scenes.ts && node --test build/test/all.js
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { brotliCompressSync } from 'node:zlib'
import { encode } from '@msgpack/msgpack'
import { memoryStore, type Catbird, type Engine, type Group, type Options } from '@catbird/client'
import { newRecoveryCode } from '@catbird/client/archive'
import type * as backup from '@catbird/client/backup'
import type * as node from '@catbird/client/node'
import { toUtf8 } from '../../src/base/bytes.js'
import { cluster, copyableStore, identity, joined, methodOf, newDid, newDirectory } from '../support/clients.js'
import { assertTexts, recordsOf, texts, unreachable, until } from '../support/clients.js'
import { crashing } from '../support/crashes.js'
import { entryWhere } from '../support/files.js'
import { PAST } from '../support/history.js'
import { Past, withLastingPackages } from '../support/past.js'
import { importClient, releasedUrl } from '../support/released.js'
import type { Scene } from '../support/scenes.js'
import { messagesIn, shows, showsMessages, when } from '../support/timeline.js'
import { dumpFiles } from './containers.js'

const COMMITS = { '0.2': '21f0b9e', '0.3': '7100726', '0.4': '0905592b', '0.5': 'a819d140', '0.6': 'eee38e57' }
type Release = keyof typeof COMMITS
const moduleOf = <T>(release: Release, name: string): Promise<T> =>
  import(new URL(name, releasedUrl(COMMITS[release])).href)
/** Up to release 0.7, a client has its gateway under another name. */
const gatewayOf = (client: Catbird) => (client as unknown as { link: Catbird['gateway'] }).link
const clientOf = (release: Release) => importClient(releasedUrl(COMMITS[release]))

/** Ten years before the day of recording, so that each run of the tests shows that the age does not matter. */
const START = Date.UTC(2017, 0, 5, 12)
const offline = () => Promise.reject(new Error('offline'))

const save = (name: string, scene: object) =>
  writeFileSync(`test/stores/scenes/${name}.br`, brotliCompressSync(encode(scene, { ignoreUndefined: true })))

type Device = { did: string; deviceId: string; store: ReturnType<typeof copyableStore> }
const device = (did = newDid(), deviceId = 'laptop'): Device => ({ did, deviceId, store: copyableStore() })

interface Stage {
  run(release: Release, device: Device, more?: Partial<Options>): Promise<Catbird>
  fetchAs(did: string): typeof fetch
  /** The scene lacks all later requests, as a database that is restored from a backup of this moment does. */
  backUp(): Promise<void>
}

function scene(name: string, play: (stage: Stage) => Promise<{ notes: object; devices: Record<string, Device> }>) {
  test(name, { timeout: 400_000 }, async t => {
    const past = new Past()
    const requests: Scene<object>['requests'] = []
    const [clients, dids] = [new Map<Device, Catbird>(), new Set<string>()]
    let writing: Promise<unknown> = Promise.resolve()
    let kept: number | undefined
    past.enter(t, START)
    const shifted = fetch
    t.after(() => Promise.all([...clients.values()].map(client => client.close())))

    // One write at a time, so that `requests` has the server's order.
    const fetchAs =
      (did: string): typeof fetch =>
      (url, init) => {
        const method = methodOf(url)!
        if (!init?.body || /Session$/.test(method)) return shifted(url, init)
        const sent = writing.then(async () => {
          const bytes = Buffer.from(await new Response(init.body).arrayBuffer())
          const at = Date.now()
          const response = await past.write(at, () => shifted(url, { ...init, body: bytes, signal: undefined }))
          if (!response.ok) return response
          if (init.method === 'PUT')
            requests.find(r => r.upload && String(url).includes(r.upload.id))!.upload!.content =
              bytes.toString('base64')
          else {
            const upload =
              method === 'createUpload' ? { id: (await response.clone().json()).id, content: '' } : undefined
            requests.push({ did, method, body: bytes.toString(), at, upload })
          }
          return response
        })
        writing = sent.catch(() => undefined)
        return sent
      }

    const { notes, devices } = await play({
      fetchAs,
      backUp: async () => void (await writing, (kept = requests.length)),
      async run(release, device, more) {
        await clients.get(device)?.close()
        const { Catbird, tsMls } = await clientOf(release)
        const { did } = device
        const engine = withLastingPackages(await tsMls())
        const common = { service: cluster.url, token: () => cluster.token(did), identity, fetch: fetchAs(did), engine }
        const client = await Catbird.open({ ...common, ...device, ...more })
        client.on('error', error => error.temporary || t.diagnostic(`${release}: ${error.code} ${error.message}`))
        clients.set(device, client)
        dids.add(did)
        return client
      },
    })
    for (const client of clients.values()) await client.close()
    await writing
    const dump = ({ did, deviceId, store }: Device) => ({ did, deviceId, values: [...store.values] })
    save(name, {
      notes,
      devices: Object.fromEntries(Object.entries(devices).map(([name, device]) => [name, dump(device)])),
      records: Object.fromEntries([...dids].map(did => [did, [...recordsOf(did)]])),
      requests: requests.slice(0, kept),
      endedAt: Date.now() + 1000,
    } satisfies Scene<object>)
  })
}

scene('0.2-typed', async ({ run }) => {
  const [alice, bob] = [device(), device()]
  const [a, b] = [await run('0.6', alice), await run('0.2', bob)]
  const chat = await a.create({ members: [bob.did] })
  const oldChat = await joined(b, chat.id)
  await oldChat.send('old')
  const [entry] = messagesIn(await showsMessages(chat, 'old'))
  await chat.react(entry!.id, '👍')
  await chat.delete(await chat.post({ text: 'typed', replyTo: entry!.id }))
  await chat.send('end')
  await texts(oldChat, 'end')
  await oldChat.send('still here')
  await showsMessages(chat, 'old 👍1', '(deleted)', 'end', 'still here')
  return { notes: { id: chat.id }, devices: { alice, bob } }
})

for (const isMigrated of [true, false])
  scene(isMigrated ? '0.2-messages-migrated' : '0.2-messages', async ({ run }) => {
    const [alice, bob] = [device(), device()]
    const oldBob = await run('0.2', bob)
    const aliceChat = await (await run(isMigrated ? '0.3' : '0.6', alice)).create({ members: [bob.did] })
    const { id } = aliceChat
    const bobChat = await joined(oldBob, id)
    const postUntilStored = async (draft: { text: string; expiresIn?: number }) => {
      const posted = await aliceChat.post(draft)
      for await (const { text } of bobChat.messages()) if (text.includes(draft.text)) break
      return posted
    }
    await bobChat.send('gone: of Bob')
    await aliceChat.send('gone: of Alice')
    const [typed, edited] = [await aliceChat.post('gone: typed'), await aliceChat.post('frist')]
    await aliceChat.edit(edited, 'first')
    await aliceChat.react(edited, '👍')
    await aliceChat.delete(await postUntilStored({ text: 'gone: earlier' }))
    await postUntilStored({ text: 'gone: expired', expiresIn: 3 })
    const fillers = Array.from({ length: isMigrated ? 64 : 1 }, (_, i) => `filler ${i}`)
    for (const text of fillers) await aliceChat.send(text)
    await texts(bobChat, fillers.at(-1))
    if (isMigrated) {
      const timeline = await (await run('0.3', bob)).conversation(id).timeline()
      await when(timeline, () => messagesIn(timeline).at(-1)?.text === fillers.at(-1))
    }
    return { notes: { id, typed, fillers }, devices: { alice, bob } }
  })

for (const [i, author] of ['alice', 'alice', 'alice', 'bob', 'bob'].entries())
  scene(`0.2-regret-${i + 1}`, async ({ run }) => {
    const [alice, bob, carol] = [device(), device(), device()]
    const phone = device(bob.did, 'phone')
    const [b, c, p] = [await run('0.6', bob), await run('0.6', carol), await run('0.6', phone)]
    const oldChat = await (await run('0.2', alice)).create({ members: [bob.did, carol.did] })
    const { id } = oldChat
    const [bobChat, phoneChat] = [await joined(b, id), await joined(p, id), await joined(c, id)]
    await c.close()
    await (author === 'bob' ? bobChat : oldChat).send('regret')
    for (const chat of [oldChat, bobChat, phoneChat]) await texts(chat, 'regret')
    return { notes: { id }, devices: { alice, bob, carol, phone } }
  })

scene('0.2-many', async ({ run }) => {
  const [alice, bob] = [device(), device()]
  const b = await run('0.6', bob)
  const oldChat = await (await run('0.2', alice)).create({ members: [bob.did] })
  const bobChat = await joined(b, oldChat.id)
  for (let i = 0; i <= 500; i++) await bobChat.send(String(i))
  await texts(oldChat, '500')
  return { notes: { id: oldChat.id }, devices: { alice, bob } }
})

scene('0.2-lost-messages', async ({ run, backUp }) => {
  const [alice, bob] = [device(), device()]
  const old = device(bob.did, 'old')
  const [a, b, o] = [await run('0.6', alice), await run('0.6', bob), await run('0.2', old)]
  const chat = await a.create({ members: [bob.did] })
  const oldChat = await joined(o, chat.id)
  await b.close()
  await backUp()
  await chat.send('1')
  await oldChat.send('2')
  await texts(chat, '2')
  return { notes: { id: chat.id }, devices: { alice, old } }
})

scene('0.2-lost-device', async ({ run, backUp }) => {
  const [alice, bob] = [device(), device()]
  const old = device(bob.did, 'old')
  const [a, b] = [await run('0.6', alice, { protection: 'off' }), await run('0.6', bob)]
  const chat = await a.create({ members: [bob.did] })
  await joined(b, chat.id)
  await b.close()
  await backUp()
  await sleep(2000) // Its key packages tell the device's age in whole seconds.
  await (await joined(await run('0.2', old), chat.id)).send('before')
  await texts(chat, 'before')
  return { notes: { id: chat.id }, devices: { alice, old } }
})

scene('0.3-unreachable', async ({ run }) => {
  const [alice, bob] = [device(), device()]
  const [a, b] = [await run('0.3', alice), await run('0.6', bob, { store: memoryStore() })]
  const chat = await a.direct(bob.did)
  await chat.post('answered')
  await (await joined(b, chat.id)).post('answer')
  await texts(chat, 'answer')
  await b.signOut()
  await chat.post('one')
  await chat.send('two')
  return { notes: { id: chat.id }, devices: { alice, bob: device(bob.did) } }
})

scene('0.3-deletion-without-link', async ({ run }) => {
  const [admin, bob, carol] = [device(), device(), device()]
  const [a, b, c] = [await run('0.3', admin), await run('0.6', bob), await run('0.6', carol)]
  const adminChat = await a.create({ members: [bob.did, carol.did] })
  const [carolChat] = [await joined(c, adminChat.id), await joined(b, adminChat.id)]
  await b.close()
  const spam = await carolChat.post('spam')
  await carolChat.edit(spam, 'more spam')
  await carolChat.post('stays')
  await showsMessages(adminChat, 'more spam (edited)', 'stays')
  await adminChat.delete(spam)
  await adminChat.post('end')
  return { notes: { id: adminChat.id }, devices: { bob } }
})

scene('0.3-file', async ({ run }) => {
  const [alice, bob] = [device(), device()]
  const [a, b] = [await run('0.6', alice), await run('0.3', bob)]
  const chat = await a.create({ members: [bob.did] })
  const before = await joined(b, chat.id)
  const message = await chat.post({ text: 'Photo', files: [new File(['pixels'], 'photo.png', { type: 'image/png' })] })
  const [file] = (await entryWhere(before, entry => entry.id === message)).files
  assert.equal(await (await before.download(file!)).text(), 'pixels')
  await before.markRead() // This saves the index.
  return { notes: { id: chat.id, message }, devices: { alice, bob } }
})

scene('0.3-imported', async ({ run }) => {
  const alice = device()
  const old = await run('0.3', alice)
  const chat = await old.create()
  const imported = []
  for (const text of ['one', 'two']) {
    const { at = '' } = (await chat.entry(await chat.post(text))) ?? {}
    const createdAt = new Date(Date.parse(at) + 1).toISOString()
    imported.push({ seq: 0, createdAt, sender: alice.did, deviceId: 'old', data: toUtf8(`after ${text}`) })
    await chat.updateKeys()
  }
  await chat.post('three')
  await gatewayOf(old).call('importMessages', { id: chat.id, name: '', description: '', members: [] }, imported)
  return { notes: { id: chat.id }, devices: { alice } }
})

for (const isMissed of [false, true])
  scene(isMissed ? '0.3-missed-deletion' : '0.3-queued-deletion', async ({ run }) => {
    const [alice, bob] = [device(), device()]
    const [author, reader] = [await run('0.3', alice), await run('0.3', bob)]
    const { id } = await author.create({ members: [bob.did] })
    const target = await author.conversation(id).post('regretted')
    await texts(await joined(reader, id), 'regretted')
    await reader.close()
    const away = (await run('0.3', alice, { fetch: offline })).conversation(id)
    away.delete(target).catch(() => undefined)
    await showsMessages(away, '(deleted)')
    if (!isMissed) return { notes: { id }, devices: { alice, bob } }
    const chat = (await run('0.6', alice)).conversation(id)
    const expired = (await chat.entry(await chat.post('expired')))?.seq ?? assert.fail()
    await cluster.expire(id, expired)
    await chat.post('last')
    const again = (await run('0.3', bob)).conversation(id)
    await showsMessages(again, 'regretted', 'last')
    return { notes: { id, expired }, devices: { alice, bob } }
  })

scene('0.3-accepted-by-server', async ({ run, fetchAs }) => {
  const [mallory, bob] = [device(), device()]
  const [m, old] = [await run('0.6', mallory, { protection: 'off' }), await run('0.3', bob, { protection: 'required' })]
  const { id } = await m.create({ members: [bob.did] })
  const headers = { authorization: `Bearer ${await cluster.token(bob.did)}` }
  const init = { method: 'POST', headers, body: JSON.stringify({ convoId: id }) }
  assert((await fetchAs(bob.did)(`${cluster.url}/xrpc/blue.catbird.mls.acceptConvo`, init)).ok)
  await until(old, 'change', () => old.conversations()[0]?.info.accepted)
  return { notes: { id }, devices: { mallory, bob } }
})

scene('0.3-directory', async ({ run }) => {
  const [alice, directory] = [device(), newDirectory()]
  const { fileStore } = await moduleOf<typeof node>('0.3', 'node.js')
  const old = await run('0.3', alice, { store: fileStore(directory) })
  const chat = await old.create()
  const message = await chat.post({ text: 'before', files: [await chat.upload(Uint8Array.of(7))] })
  await old.close()
  return { notes: { id: chat.id, message, files: dumpFiles(directory) }, devices: { alice } }
})

for (const isQueued of [false, true])
  scene(isQueued ? '0.6-queued-again' : '0.6-offered-again', async ({ run, fetchAs }) => {
    const [alice, bob] = [device(), device()]
    const phone = device(bob.did, 'phone')
    let network = fetchAs(alice.did)
    const [a, b] = [await run('0.6', alice, { fetch: (url, init) => network(url, init) }), await run('0.6', bob)]
    const chat = await a.direct(bob.did)
    const { id } = chat
    await chat.post('first membership')
    await (await joined(b, id)).leave()
    await until(a, 'change', () => !chat.info.members.includes(bob.did))
    await a.direct(bob.did)
    await until(b, 'change', () => !b.conversation(id).info.accepted && b.conversation(id).info.status === 'active')
    await b.conversation(id).accept()
    await chat.edit(await chat.post('noe'), 'one')
    await chat.send('two')
    await joined(await run('0.6', phone), id)
    await until(a, 'change', () => chat.info.toSendAgain === 2)
    network = offline
    if (isQueued) {
      chat.sendAgain().catch(() => undefined)
      await until(a, 'change', () => !chat.info.toSendAgain)
    }
    return { notes: { id }, devices: { alice, bob, phone } }
  })

for (const release of ['0.3', '0.4', '0.5', '0.6'] as const)
  scene(`${release}-held`, async ({ run }) => {
    const [alice, bob, carol] = [device(), device(), device()]
    const [a, old, c] = [await run('0.6', alice), await run(release, bob), await run('0.6', carol)]
    const aliceChat = await a.create({ members: [bob.did] })
    const { id } = await joined(old, aliceChat.id)
    await old.close()
    await aliceChat.add(carol.did)
    await (await joined(c, id)).send('held')
    await aliceChat.remove(carol.did)
    await aliceChat.send('after')
    unreachable.add(carol.did)
    const chat = (await run(release, bob)).conversation(id)
    await assertTexts(chat, 'after')
    assert.equal(chat.info.held, 1)
    return { notes: { id }, devices: { bob } }
  })

scene('0.4-stream', async ({ run }) => {
  const [user, bot] = [device(), device()]
  const [u, b] = [await run('0.6', user), await run('0.4', bot)]
  const chat = await u.create({ members: [bot.did] })
  for (const text of ['one', 'two', 'three']) await chat.post(text)
  for await (const { text, reply } of b.messages({ accept: () => true })) {
    await reply(`old: ${text}`)
    if (text === 'two') break
  }
  return { notes: { id: chat.id }, devices: { user, bot } }
})

scene('0.4-texts', async ({ run }) => {
  const alice = device()
  const chat = await (await run('0.4', alice)).create()
  const [secret, draft] = [await chat.post('SECRET ROPE'), await chat.post('DRAFT ROPE')]
  await chat.post({ text: 'FLEETING ROPE', expiresIn: 3600 })
  await chat.post(`${'LONG '.repeat(300)}ROPE`)
  for (let i = 0; i < 61; i++) await chat.send('FILLER')
  await chat.post('LAST ROPE')
  return { notes: { id: chat.id, secret, draft }, devices: { alice } }
})

scene('0.4-gaps', async ({ run, fetchAs }) => {
  const [alice, laptop] = [device(), device()]
  const phone = device(laptop.did, 'phone')
  const [a, l] = [await run('0.6', alice), await run('0.6', laptop)]
  const chat = await a.create({ members: [laptop.did] })
  const laptopChat = await joined(l, chat.id)
  await chat.post('one')
  await showsMessages(laptopChat, 'one')
  const code = newRecoveryCode()
  const { exportHistory } = await moduleOf<typeof import('@catbird/client/archive')>('0.6', 'archive.js')
  const archive = new Uint8Array(await new Response(exportHistory(l, code)).arrayBuffer())

  const first = await run('0.4', phone)
  const firstChat = await joined(first, chat.id)
  await chat.post('two')
  await showsMessages(firstChat, 'two')
  await first.close()
  const withheld = await chat.post('three')
  await chat.post('four')
  const seq = (await chat.entry(withheld))?.seq ?? assert.fail()
  const withholding: typeof fetch = async (url, init) => {
    const response = await fetchAs(phone.did)(url, init)
    if (methodOf(url) !== 'getMessages' || !response.ok) return response
    const page = (await response.json()) as { messages: { seq: number }[] }
    const periods = [{ fromSeq: 1, toSeq: seq - 1 }, { fromSeq: seq + 1 }]
    return Response.json({ ...page, periods, messages: page.messages.filter(entry => entry.seq !== seq) })
  }
  const old = (await run('0.4', phone, { fetch: withholding })).conversation(chat.id)
  await shows(await old.timeline(), '[missing]', 'two', '[missing]', 'four')
  return { notes: { id: chat.id, gaps: old.info.gaps, withheld, archive, code }, devices: { alice, phone } }
})

scene('0.4-crashes', async ({ run }) => {
  const { crashes, store } = crashing('a journal')
  const [alice, bob] = [device(), { ...device(), store: store as Device['store'] }]
  const [a, first] = [await run('0.6', alice), await run('0.4', bob)]
  const chat = await a.create({ members: [bob.did] })
  await joined(first, chat.id)
  await first.close()
  const posted = ['door code 1', 'door code 2', 'door code '.repeat(500).trim()]
  for (const text of posted) await chat.post(text)
  crashes.length = 0
  const old = await run('0.4', bob)
  await showsMessages(old.conversation(chat.id), ...posted)
  await old.conversation(chat.id).markRead()
  await old.close()
  await chat.remove(bob.did)
  const copies = [...crashes, store].map(store => ({ ...bob, store: store as Device['store'] }))
  const devices = Object.fromEntries(copies.map((copy, i) => [`crash ${i}`, copy]))
  return { notes: { id: chat.id, posted, crashes: Object.keys(devices) }, devices }
})

scene('0.5-planned-deletion', async ({ run }) => {
  const laptop = device()
  const phone = device(laptop.did, 'phone')
  const codes = [newRecoveryCode(), newRecoveryCode()] as const
  const [newer, older] = [
    await moduleOf<typeof backup>('0.6', 'backup.js'),
    await moduleOf<typeof backup>('0.5', 'backup.js'),
  ]
  const l = await run('0.6', laptop)
  await gatewayOf(l).call('importMessages', { ...PAST, id: 'a1' }, [
    { seq: 1, createdAt: '2010-01-01T00:00:00.000Z', sender: l.did, deviceId: 'x', data: toUtf8('a1') },
  ])
  await newer.startBackup(l, codes[0])
  await newer.backUp(l)
  const p = await run('0.5', phone)
  await older.startBackup(p, codes[1])
  await older.restoreBackups(p, codes[0])
  return { notes: { codes }, devices: { phone } }
})

const engineOf = async (release: Release) => (await (await clientOf(release)).tsMls()) as Required<Engine>
const [GROUP_ID, hello] = ['c0ffee', toUtf8('hello')]
let signers = 0
const signerOf = (engine: Engine) => engine.createSigner('did:plc:a', `device${signers++}`)

/** The first engine creates a group with a device of each other engine. */
async function groupOf(creator: Engine, ...others: Engine[]) {
  const packages = await Promise.all(others.map(async engine => engine.createKeyPackage(await signerOf(engine))))
  const created = await creator.createGroup(await signerOf(creator), GROUP_ID)
  const { group, welcome } = await created.commit(
    packages.map(k => k.message),
    [],
  )
  const groups = await Promise.all(others.map(async (engine, i) => (await engine.join(welcome!, [packages[i]!])).group))
  return { groups: [group, ...groups], packages, welcome }
}

async function next(group: Group, message: Uint8Array) {
  const result = await group.process(message)
  assert(result.kind !== 'removed')
  return result.group
}

test('0.5-ratchets', async () => {
  const engine = await engineOf('0.5')
  const { groups } = await groupOf(engine, ...Array<Engine>(19).fill(engine))
  const { group: last, message } = await groups[19]!.encrypt(hello)
  const parts = (await next(groups[0]!, message)).encodeParts!()
  const later = [(await last.encrypt(hello)).message, (await groups[1]!.encrypt(hello)).message]
  save('0.5-ratchets', { parts, used: message, later })
})

test('0.2-mls', async () => {
  const [old, newer] = [await engineOf('0.2'), await engineOf('0.6')]
  const { groups: all, packages, welcome } = await groupOf(old, old, old, old, old, newer, old, newer)
  const groups = all.slice(4) // Two writers, and two readers.
  const readers = [6, 7].map(leaf => ({ keyPackage: packages[leaf - 1], group: all[leaf]!.encode() }))
  const log: object[] = []
  async function step(name: string, by: number, change: { group: Group; message: Uint8Array; groupInfo: Uint8Array }) {
    for (const [i, group] of groups.entries()) if (i !== by) groups[i] = await next(group, change.message)
    const sent = await change.group.encrypt(hello)
    for (const [i, group] of groups.entries()) if (i !== by) groups[i] = await next(group, sent.message)
    groups[by] = sent.group
    log.push({ name, commit: change.message, groupInfo: change.groupInfo, message: sent.message })
    return change.groupInfo
  }
  for (const [by, release] of ['0.2', '0.6'].entries()) {
    const leftHalf = () => groups[by]!.peers.filter(leaf => leaf.index < 4)
    const engine = by === 0 ? old : newer
    await step(`${release} updates`, by, await groups[by]!.commit([], []))
    await step(`${release} removes, with a blank root`, by, await groups[by]!.commit([], leftHalf()))
    await step(`${release} updates, with a blank root`, by, await groups[by]!.commit([], []))
    const { message } = await engine.createKeyPackage(await signerOf(engine))
    const groupInfo = await step(`${release} adds`, by, await groups[by]!.commit([message], []))
    await step(`${release} joins`, 4, await engine.joinExternally(await signerOf(engine), groupInfo))
    groups.pop()
  }
  save('0.2-mls', { welcome, readers, log })
})
