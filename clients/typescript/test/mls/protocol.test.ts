// tier: more, mls
// Catbird clients share conversations with devices that follow only the documentation.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { describe, test, type TestContext } from 'node:test'
import { repositoryIdentity, type Conversation } from '@catbird/client'
import { cluster, joined, newDid, next, open, reaches, texts, until } from '../support/clients.js'
import { Device, type Account } from './device/device.js'
import { encodeProfile, safetyNumber } from './device/formats.js'
import type { Library } from './device/library.js'
import { FIXED_LABEL, OpenMls } from './device/openmls.js'
import { TsMls } from './device/tsmls.js'

const records: Account['records'] = new Map()
const uri = (...parts: unknown[]) => `at://${parts.join('/')}`

/** Connects the Catbird clients to `records`, through a simulated PLC directory and PDS. */
const identity = repositoryIdentity({
  plcDirectory: 'https://plc.example',
  putRecord: ({ repo, collection, rkey, record }) => Promise.resolve(records.set(uri(repo, collection, rkey), record)),
  fetch: input => Promise.resolve(lookUp(new URL(new Request(input).url))),
})

function lookUp({ host, pathname, searchParams }: URL) {
  const service = [{ id: '#atproto_pds', serviceEndpoint: 'https://pds.example' }]
  if (host === 'plc.example') return Response.json({ id: pathname.slice(1), service })
  const value = records.get(uri(...['repo', 'collection', 'rkey'].map(name => searchParams.get(name))))
  return value ? Response.json({ value }) : Response.json({ error: 'RecordNotFound' }, { status: 400 })
}

const client = (t: TestContext, did = newDid()) => open(t, { did, identity })
/** OpenMLS takes part only in plain conversations. */
const plainClient = (t: TestContext) => open(t, { identity, protection: 'preferred' })

async function device<L extends Library>(
  t: TestContext,
  library: (id: string) => Promise<L>,
  did = newDid(),
  id = 'phone',
) {
  const account = { did, service: cluster.url, serviceToken: await cluster.token(did), records }
  const registered = await Device.register(account, id, library)
  t.after(() => registered.library.close?.())
  return registered
}

/** Everybody sends a message, and all others must receive it. */
async function talk(round: string, chats: [did: string, chat: Conversation][], devices: Device[]) {
  const senders = [...chats, ...devices.map(d => [d.did, d] as const)]
  for (const [i, [did, sender]] of senders.entries()) {
    const text = `${round} ${String(i)}`
    await sender.send(text)
    for (const [, chat] of chats) assert.equal((await texts(chat, text)).at(-1), text)
    for (const receiver of devices.filter(d => d !== sender)) {
      await receiver.sync()
      assert.equal(receiver.received.at(-1), `${did}: ${text}`)
    }
  }
}

const identities = async ({ library }: Device) => (await library.leaves()).map(leaf => leaf.identity).sort()

test('the test devices import nothing from the client', () => {
  const files = readdirSync('test/mls/device').map(name => `test/mls/device/${name}`)
  for (const file of [...files, 'test/mls/corecrypto.ts'])
    for (const [, path = ''] of readFileSync(file, 'utf8').matchAll(/from '(.*)'/g))
      assert.match(path, /^(\.\/\w+\.js|\.\.\/corecrypto\.js|node:.*|ws|ts-mls.*|@wireapp\/.*)$/, file)
})

describe('a device on OpenMLS', () => {
  test('is invited, changes the members, and adds a device by external commit', async t => {
    const [alice, bob, carol] = await Promise.all([plainClient(t), device(t, OpenMls.open), plainClient(t)])
    const chat = await alice.create({ members: [bob.did] })
    await bob.accept(chat.id)
    await talk('invited', [[alice.did, chat]], [bob])

    await bob.updateKeys()
    await chat.updateKeys()
    await bob.add(carol.did)
    const carolChat = await joined(carol, chat.id)
    const tablet = await device(t, OpenMls.open, bob.did, 'tablet')
    await tablet.joinExternally(chat.id)
    await talk(
      'joined',
      [
        [alice.did, chat],
        [carol.did, carolChat],
      ],
      [bob, tablet],
    )

    await carolChat.leave()
    await bob.send('removes the leaf of Carol')
    assert.deepEqual(await identities(bob), [`${alice.did}#laptop`, `${bob.did}#phone`, `${bob.did}#tablet`].sort())
    await talk('left', [[alice.did, chat]], [bob, tablet])
    assert.deepEqual([chat.info.protected, alice.errors, carol.errors], [false, [], []])
  })

  test('creates a group, and removes a member', async t => {
    const [alice, bob] = await Promise.all([device(t, OpenMls.open), device(t, OpenMls.open)])
    await alice.create([bob.did])
    await bob.accept(alice.convoId)
    await talk('created', [], [alice, bob])
    await alice.remove(bob.did)
    assert.deepEqual(await identities(alice), [`${alice.did}#phone`])
    // The groups of core-crypto require the credential type x509, which Catbird clients do not support.
    await assert.rejects(alice.add((await plainClient(t)).did), /Credentials are not acceptable/)
  })
})

// core-crypto cannot derive the key of typing indicators, so it shows only that its exporter is the same function.
test('a test device exchanges typing indicators, and has the same exporter as OpenMLS', async t => {
  const [alice, bob, carol] = await Promise.all([plainClient(t), device(t, TsMls.open), device(t, OpenMls.open)])
  const chat = await alice.create({ members: [bob.did, carol.did] })
  for (const invitee of [bob, carol]) await invitee.accept(chat.id)
  await talk('invited', [[alice.did, chat]], [bob, carol])
  assert.equal(await bob.receiveTyping(chat.typing.bind(chat)), alice.did)
  const [[, typist]] = await Promise.all([next(alice, 'typing'), bob.sendTyping()])
  assert.equal(typist, bob.did)
  assert.deepEqual(await carol.library.exportKey(FIXED_LABEL), await bob.library.exportKey(FIXED_LABEL))
  assert.deepEqual([chat.info.protected, bob.library.roles], [false, undefined], 'OpenMLS does not list 0xF0C1')
})

describe('a test device in a protected conversation', () => {
  // The picture needs several fields of the authenticated data.
  const picture = { type: 'image/png', data: Uint8Array.from({ length: 700 }, (_, i) => i) }
  const profile = { name: 'Climbing', description: 'Jeudi à midi', pictureType: picture.type, picture: picture.data }

  async function invite(t: TestContext) {
    const [alice, bob] = await Promise.all([client(t), device(t, TsMls.open)])
    const chat = await alice.create({
      members: [bob.did],
      name: profile.name,
      description: profile.description,
      picture,
      policy: { add: 'members', remove: 'admins' },
    })
    await bob.accept(chat.id)
    await talk('invited', [[alice.did, chat]], [bob])
    return { alice, bob, chat }
  }

  test('reads the roles and the profile, and their changes', async t => {
    const { alice, bob, chat } = await invite(t)
    const roles = () => ({ ...bob.library.roles, profileHash: undefined })
    const initial = { admins: [alice.did], deviceless: [], ...chat.info.policy, profileHash: undefined }
    assert.deepEqual([roles(), bob.library.profile], [initial, profile])

    await chat.setProfile({ name: 'Bouldering' })
    await chat.setPolicy({ add: 'admins' })
    await chat.appoint(bob.did)
    await talk('changed', [[alice.did, chat]], [bob])
    assert.deepEqual(roles(), { ...initial, admins: [alice.did, bob.did].sort(), add: 'admins' })
    assert.deepEqual(bob.library.profile, { ...profile, name: 'Bouldering' })
    assert.deepEqual(alice.errors, [])
  })

  test('adds an account, and cannot remove one without the role', async t => {
    const { alice, bob, chat } = await invite(t)
    const carol = await client(t)
    await bob.add(carol.did)
    const carolChat = await joined(carol, chat.id)
    assert.deepEqual(
      [carolChat.info.protected, carolChat.info.name, carolChat.info.picture],
      [true, profile.name, picture],
    )
    await bob.updateKeys()
    await talk(
      'added',
      [
        [alice.did, chat],
        [carol.did, carolChat],
      ],
      [bob],
    )
    await assert.rejects(bob.remove(carol.did), { code: 'NotAuthorized' })
    assert.deepEqual([chat.info.unconfirmed, alice.errors, carol.errors], [undefined, [], []])
  })

  test('joins by external commit with ratchetTree, asks for the profile, and computes the safety number', async t => {
    const { alice, bob, chat } = await invite(t)
    await bob.updateKeys()
    const tablet = await device(t, TsMls.open, bob.did, 'tablet')
    assert(await tablet.joinExternally(chat.id), 'getGroupInfo returned no ratchetTree')
    await tablet.syncUntil(() => tablet.library.profile)
    assert.deepEqual(tablet.library.profile, profile)
    await talk('joined', [[alice.did, chat]], [bob, tablet])
    assert.equal(await chat.safetyNumber(bob.did), safetyNumber([alice.did, bob.did], await tablet.library.leaves()))
    assert.deepEqual(alice.errors, [])
  })

  test('reads the bookmark of a client, and stores one that a new client starts from', async t => {
    const { alice, bob, chat } = await invite(t)
    const roster = { members: [alice.did, bob.did].sort(), admins: [alice.did], ...chat.info.policy!, replaces: '' }
    await chat.accept() // It waits for the bookmark.
    const tablet = await device(t, TsMls.open, alice.did, 'tablet')
    await tablet.joinExternally(chat.id)
    assert.deepEqual(await tablet.getBookmark(), roster)

    await bob.putBookmark(roster, data => bob.library.sign(data))
    const laptop = await reaches(await client(t, bob.did), chat.id, 'active')
    assert.equal(laptop.info.accepted, true)
    await laptop.send('nobody was asked')
  })

  test('creates the conversation, and removes an account', async t => {
    const [alice, bob, carol] = await Promise.all([device(t, TsMls.open), client(t), client(t)])
    await alice.create([bob.did, carol.did], encodeProfile('Chess', 'On Fridays'))
    const [chat, carolChat] = [await joined(bob, alice.convoId), await joined(carol, alice.convoId)]
    await talk(
      'created',
      [
        [bob.did, chat],
        [carol.did, carolChat],
      ],
      [alice],
    )
    const { name, description, admins, policy } = chat.info
    assert.deepEqual([chat.info.protected, name, description, admins], [true, 'Chess', 'On Fridays', [alice.did]])
    assert.deepEqual(policy, { add: 'members', remove: 'admins', profile: 'admins' })

    await alice.remove(carol.did)
    await until(carol, 'change', () => carolChat.info.status === 'removed')
    await talk('removed', [[bob.did, chat]], [alice])
    assert.deepEqual(bob.errors, [])
  })
})
