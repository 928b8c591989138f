// tier: more
// Opens what releases 0.3 to 0.7 have stored. test/stores/record-timelines.js shows what the recordings contain.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { memoryStore, readPoll, type Conversation } from '@catbird/client'
import { importHistory } from '@catbird/client/archive'
import { backUp, listBackups, restoreBackups } from '@catbird/client/backup'
import { readNotification } from '@catbird/client/push'
import { authorMark } from '../src/content/mimi.js'
import { pinAuthors } from '../src/protection/extras.js'
import { extrasOf, withHash } from '../src/protection/profile.js'
import { cluster, joined, methodOf, next, open, shiftClock, until, type Client } from './support/clients.js'
import { recorded, RECORDINGS, replay, type Recording } from './support/recording.js'
import { describeEntry, messagesIn, showsMessages, when } from './support/timeline.js'

const TALK = ['untyped', 'question (edited) 👍1', 'answer', '(deleted)', 'file']
const YEAR_MS = 365 * 86_400_000

/** Waits until an admin's device has added the author to the pin of release 0.7. */
async function addsPinAuthor(admin: Client, { convos, hike, prefix }: Recording) {
  const authors = async () => {
    const { profile: bytes = assert.fail() } = (await admin.gateway.call('outline', { convoId: convos.hike })).closing
    return [...pinAuthors(extrasOf(withHash(bytes)))]
  }
  for (let changed = next(admin, 'change'); (await authors()).length === 0; changed = next(admin, 'change'))
    await changed
  assert.deepEqual(await authors(), [[hike.meeting, authorMark(`${prefix}bob`)]])
}

/** Checks that the timeline shows `expected`, and that the messages of TALK have all their details. */
async function assertTimeline({ prefix }: Recording, chat: Conversation, expected: string[]) {
  const [ALICE, BOB] = [`${prefix}alice`, `${prefix}bob`]
  // The queued message can be sent before the held ones are released.
  const queuedLast = (texts: string[]) => texts.toSorted((a, b) => Number(a === 'queued') - Number(b === 'queued'))
  const timeline = await chat.timeline()
  await when(timeline, () =>
    isDeepStrictEqual(queuedLast(messagesIn(timeline).map(describeEntry)), queuedLast(expected)),
  )
  const [untyped, question, answer, file] = messagesIn(timeline).filter(entry => !entry.deleted)
  timeline.close()
  assert(untyped && question && answer && file)
  assert.deepEqual([untyped.sender, question.sender, answer.sender], [ALICE, ALICE, BOB])
  assert.deepEqual(question.reactions, [{ emoji: '👍', senders: [BOB] }])
  assert.deepEqual(answer.replyTo, { id: question.id, sender: ALICE, text: 'question' })
  assert.deepEqual(
    file.files.map(({ name, type, size }) => [name, type, size]),
    [['notes.txt', 'text/plain', 11]],
  )
  return file
}

function testRecording(recording: Recording) {
  const { convos, prefix } = recording
  const [ALICE, BOB, CAROL] = [`${prefix}alice`, `${prefix}bob`, `${prefix}carol`]
  const GROUPS = [convos.protected, convos.plain]

  for (const name of ['alice', 'bob'] as const) {
    test(`the ${name === 'bob' ? 'encrypted' : 'plain'} store opens whole without a network, years later`, async t => {
      shiftClock(t, 3 * YEAR_MS)
      const me = await open(t, {
        ...(await recorded(t, recording, name)),
        fetch: () => Promise.reject(new Error('offline')),
        identity: { verify: () => new Promise(() => {}) },
      })
      const infos = [...GROUPS, convos.direct, convos.invitation].map(id => me.conversation(id).info)
      assert.deepEqual(
        infos.map(info => [info.name, info.status, info.protected, info.accepted, info.held, info.admins.toSorted()]),
        [
          ['Protected', 'active', true, true, 2, [ALICE, BOB]],
          ['Plain', 'active', false, true, 2, [CAROL]],
          ['', 'active', true, true, 0, []],
          ['Invitation', 'active', false, false, 0, [`${prefix}dave`]],
        ],
      )
      assert.deepEqual([infos[0]?.description, infos[0]?.policy?.add], ['with roles', 'admins'])
      for (const id of GROUPS) {
        const chat = me.conversation(id)
        const queued = id === (name === 'alice' ? convos.protected : convos.plain) ? ['queued (pending)'] : []
        assert.deepEqual((await assertTimeline(recording, chat, [...TALK, ...queued])).readBy, [BOB])
        assert.deepEqual(chat.info.members.toSorted(), [ALICE, BOB, CAROL])
      }
      const direct = me.conversation(convos.direct)
      const [hello] = messagesIn(
        await showsMessages(direct, 'hello', ...(name === 'alice' ? ['pending (pending)'] : [])),
      )
      assert.deepEqual((await direct.offerAgain([hello!.id])).ids, hello!.own ? [hello!.id] : [])
    })
  }

  test('the stores release their held messages, finish their pending changes and continue to chat', async t => {
    const fetch = await replay(recording)
    const clients = [
      await open(t, { ...(await recorded(t, recording, 'alice')), fetch, protection: 'preferred' }),
      await open(t, { ...(await recorded(t, recording, 'bob')), fetch, protection: 'preferred' }),
    ]
    // Only the first copy of the admin's store that goes online can commit, so this cannot be a test of its own.
    if ('hike' in recording) await addsPinAuthor(clients[0]!, recording)
    const settled = [...TALK, 'held 1', 'held 2', 'queued']
    for (const me of clients) {
      for (const id of GROUPS) {
        const chat = me.conversation(id)
        const { files } = await assertTimeline(recording, chat, settled)
        assert.equal(await (await chat.download(files[0]!)).text(), 'the content')
      }
      await showsMessages(me.conversation(convos.direct), 'hello', 'pending')
      await until(me, 'change', () => me.conversation(convos.direct).info.name === 'Renamed')
      await me.conversation(convos.invitation).accept()
      await showsMessages(me.conversation(convos.invitation), 'welcome')
    }

    for (const id of GROUPS) {
      await clients[0]!.conversation(id).post('sent twice', { id: 'question' })
      for (const me of clients) await me.conversation(id).post(me.did)
      for (const me of clients) await assertTimeline(recording, me.conversation(id), [...settled, ALICE, BOB])
    }
    for (const me of clients) {
      const doubts = me.conversations().flatMap(({ info }) => [...info.gaps, info.unconfirmed ?? []].flat())
      assert.deepEqual([...me.errors, ...doubts], [])
    }
  })

  test('the backup is imported on a new device', async t => {
    const me = await open(t, { did: ALICE, deviceId: 'tablet', identity: { verify: async () => true } })
    const { code, content } = recording.archive
    await importHistory(me, Buffer.from(content, 'base64'), code)
    const undeleted = TALK.filter(text => text !== '(deleted)')
    for (const id of GROUPS) await assertTimeline(recording, me.conversation(id), undeleted)
    await showsMessages(me.conversation(convos.direct), 'hello')
  })
}

for (const [release, recording] of Object.entries(RECORDINGS))
  describe(`what release ${release} has stored`, () => testRecording(recording))

for (const release of ['0.4', '0.5', '0.6', '0.7'] as const)
  test(`a store of release ${release} keeps its files, custom content, timer and settings without a network`, async t => {
    shiftClock(t, 3 * YEAR_MS)
    const { convos } = RECORDINGS[release]
    const offline = { fetch: () => Promise.reject(new Error('offline')) }
    const alice = await open(t, { ...(await recorded(t, RECORDINGS[release], 'alice')), ...offline })
    const chat = alice.conversation(convos.club)
    const [photo, poll] = messagesIn(await showsMessages(chat, 'photo', 'poll'))
    assert.equal(await (await chat.download(photo!.files[0]!)).text(), 'kept')
    assert.deepEqual(poll!.custom, { type: 'com.example.poll', value: [1, 2] })

    const carol = await open(t, { ...(await recorded(t, RECORDINGS[release], 'carol')), ...offline })
    const { name, timer, muted, archived } = carol.conversation(convos.club).info
    assert.deepEqual([name, timer, muted, archived], ['Climbing club', 86_400, true, true])
  })

for (const release of ['0.5', '0.6', '0.7'] as const)
  test(`an automatic backup of release ${release} is restored, and its device continues it`, async t => {
    const recording = RECORDINGS[release]
    const { archive, convos } = recording
    const options = { ...(await recorded(t, recording, 'alice')), fetch: await replay(recording) }
    async function restore(deviceId: string) {
      const me = await open(t, { ...options, deviceId, store: memoryStore() })
      assert.equal((await restoreBackups(me, archive.code)).missing, 0)
      const timeline = await me.conversation(convos.protected).timeline()
      assert.deepEqual(messagesIn(timeline).map(describeEntry).slice(0, 3), TALK.slice(0, 3))
      await me.close()
    }
    await restore('second')
    const alice = await open(t, options)
    const ownId = async () => (await listBackups(alice)).backups.find(({ own }) => own)!.id
    const before = await ownId()
    assert.deepEqual([await backUp(alice), await ownId()], [true, before])
    await restore('third')
  })

for (const release of ['0.5', '0.6', '0.7'] as const)
  test(`an invitation link of release ${release} keeps its request, and takes new ones`, async t => {
    const recording = RECORDINGS[release]
    const { convos, link, prefix } = recording
    const fetch = await replay(recording)
    const visitor = await open(t)
    await visitor.askToJoin(link.url)
    shiftClock(t, Date.parse(link.expiresAt) - 30 * 86_400_000 - Date.now())
    const alice = await open(t, { ...(await recorded(t, recording, 'alice')), fetch })
    const chat = alice.conversation(convos.club)
    assert.deepEqual(await chat.link('https://chat.example/'), link)
    assert.deepEqual(
      (await chat.requests()).map(({ did }) => did),
      [`${prefix}grace`, visitor.did],
    )
  })

function testChoir(recording: Recording, newcomers: string[]) {
  const { archive, choir, convos, prefix } = recording
  const [ALICE, BOB] = [`${prefix}alice`, `${prefix}bob`]
  const offline = { fetch: () => Promise.reject(new Error('offline')) }
  const voters = async (chat: Conversation) =>
    readPoll((await chat.entry(choir.poll))!)?.options.map(option => option.voters)

  async function assertChoir(chat: Conversation) {
    assert.deepEqual(await voters(chat), [[ALICE], [BOB]])
    const closed = (await chat.entry(choir.closed))!
    assert.equal(readPoll(closed), undefined)
    assert.deepEqual(closed.poll?.closed, { totals: [1, 2], late: [] })
    assert.deepEqual(
      closed.poll.options.map(option => option.voters),
      [[ALICE], [ALICE, BOB]],
    )
    assert.match(closed.text, /Result\n2 × Saturday\n1 × Friday$/)
    assert.equal((await chat.entry(choir.anew))?.text, 'New Street')
    assert.deepEqual((await chat.entry(choir.mention))?.mentions, [BOB])
  }

  for (const name of ['alice', 'bob'] as const)
    test(`are in the store of ${name}, years later`, async t => {
      shiftClock(t, 3 * YEAR_MS)
      const me = await open(t, { ...(await recorded(t, recording, name)), ...offline })
      const chat = me.conversation(convos.choir)
      await assertChoir(chat)
      assert.deepEqual(chat.info.pins, [choir.poll, choir.anew])
      assert.deepEqual([await chat.newcomers(choir.poll), await chat.newcomers(choir.anew)], [newcomers, []])
      if (name === 'bob')
        assert.deepEqual([chat.info.exceptMentions, chat.info.unreadMentions], [true, [choir.mention]])
    })

  test('are in an archive', async t => {
    const me = await open(t, { did: ALICE, deviceId: 'desktop', identity: { verify: async () => true } })
    await importHistory(me, Buffer.from(archive.content, 'base64'), archive.code)
    await assertChoir(me.conversation(convos.choir))
  })

  test('stay with a late joiner, whose notifications read past a checkpoint of the old format', async t => {
    const replayed = await replay(recording)
    const pushStore = (await recorded(t, recording, 'heidisPushes')).store
    const heidi = await open(t, { ...(await recorded(t, recording, 'heidi')), pushStore, fetch: replayed })
    const chat = heidi.conversation(convos.choir)
    await showsMessages(chat, (await chat.entry(choir.poll))!.text, 'New Street', 'push 1', 'push 2', 'push 3')
    assert.deepEqual(chat.info.pins, [choir.poll, choir.anew])
    assert.ok((await chat.entry(choir.poll))?.firstSentAt)
    await heidi.close()

    const since: number[] = []
    const spy: typeof fetch = (url, init) => {
      if (methodOf(url) === 'getMessages') since.push(Number(new URL(url as string).searchParams.get('sinceSeq')))
      return replayed((url as string | URL).toString().replace(choir.service, cluster.url), init)
    }
    const closedApp = {
      ...heidi.options,
      ...(await recorded(t, recording, 'heidi')),
      service: choir.service,
      fetch: spy,
    }
    const notified = await readNotification(closedApp, { convoId: convos.choir, seq: choir.pushed[2] })
    // The migration changes the records that the checkpoint was derived from, so the reading starts at the app's state.
    assert.deepEqual([notified?.text, Math.min(...since)], ['push 3', choir.pushed[0] - 2])
  })
}

describe('the polls, pins and copies of release 0.6', () => {
  testChoir(RECORDINGS['0.6'], [`${RECORDINGS['0.6'].prefix}heidi`])
})
describe('the polls, pins and copies of release 0.7', () => {
  testChoir(RECORDINGS['0.7'], [])
})

describe('the shares and votes of release 0.7', () => {
  const recording = RECORDINGS['0.7']
  const { convos, hike, prefix } = recording
  const [ALICE, BOB, IVY] = [`${prefix}alice`, `${prefix}bob`, `${prefix}ivy`]
  const SHARED = ['Meet at the hut (edited)', 'map']

  /** Waits for the shared messages, and for these voters of the second option. Returns the message with the file. */
  async function assertHike(chat: Conversation, valley: string[]) {
    const timeline = await chat.timeline()
    const voters = () => messagesIn(timeline)[2]?.poll?.options.map(option => option.voters)
    await when(timeline, () => isDeepStrictEqual(voters(), [[ALICE], valley]))
    const messages = messagesIn(timeline)
    timeline.close()
    assert.deepEqual(messages.slice(0, 2).map(describeEntry), SHARED)
    assert.deepEqual(
      messages.map(({ sender, sharedBy }) => [sender, sharedBy]),
      [BOB, BOB, ALICE].map(sender => [sender, ALICE]),
    )
    assert.deepEqual([chat.info.history, chat.info.pins], [true, [hike.meeting]])
    return messages[1]!
  }

  test('are in the store of a newcomer, years later', async t => {
    shiftClock(t, 3 * YEAR_MS)
    const offline = () => Promise.reject(new Error('offline'))
    const ivy = await open(t, { ...(await recorded(t, recording, 'ivy')), fetch: offline })
    await assertHike(ivy.conversation(convos.hike), [BOB, IVY])
  })

  test('reach a newcomer who opens after the upgrade, and so does a vote that has waited', async t => {
    const fetch = await replay(recording)
    const judy = await open(t, { ...(await recorded(t, recording, 'judy')), fetch })
    const chat = await joined(judy, convos.hike)
    const { files } = await assertHike(chat, [BOB])
    assert.equal(await (await chat.download(files[0]!)).text(), 'the way')
    await open(t, { ...(await recorded(t, recording, 'ivy')), fetch })
    await assertHike(chat, [BOB, IVY])
  })
})
