// What the app calls people, devices, files and errors.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CatbirdError, type ConversationInfo } from '@catbird/client'
import { describe } from '../src/text/errors.js'
import { deviceName } from '../src/text/format.js'
import { wordAlert } from '../src/notifications/alert.js'
import { noteDevices } from '../src/text/devicenames.js'
import type { Session } from '../src/session/session.js'
import { wordName } from '../src/text/names.js'
import { titleOf } from '../src/session/titles.js'

const did = 'did:plc:ewvi7nxzyoun6zhxrhs64oiz'
const content = { name: 'Climbing', direct: false, invitation: false, text: '', files: 0, unread: 1 }
const shown = { hideText: false }

test('a notification has no raw id', () => {
  assert.equal(wordAlert(content, { did }, shown).title, 'Somebody in Climbing')
})

test('a notification starts with the name, unless another person has one that looks the same', () => {
  const dana = { did, handle: 'dana.test', displayName: 'Dana' }
  const titleBeside = (displayName: string) =>
    wordAlert(content, dana, { ...shown, people: [dana, { did: 'other', displayName }] }).title
  assert.deepEqual(['Erin', 'Dаna'].map(titleBeside), ['Dana in Climbing', 'dana.test (Dana) in Climbing'])
})

test('a notification has the name of somebody who is mentioned', () => {
  const people = [{ did, handle: 'dana.test', displayName: 'Dana' }]
  const mention = { ...content, text: 'Ask @dana.test', mentions: [did] }
  assert.equal(wordAlert(mention, { did: 'other' }, { ...shown, people }).body, 'Ask @Dana')
})

test('a notification says what kind of files a message has', () => {
  const bodyOf = (files: number, fileKind?: 'image' | 'video' | 'audio') =>
    wordAlert({ ...content, files, fileKind }, { did }, shown).body
  assert.deepEqual(
    [bodyOf(5, 'image'), bodyOf(1, 'video'), bodyOf(2, 'audio'), bodyOf(2)],
    ['5 photos', '1 video', '2 recordings', '2 files'],
  )
})

test('a notification says how many messages are new', () => {
  const many = { ...content, text: 'ok', unread: 30 }
  const bodies = [shown, { hideText: true }].map(settings => wordAlert(many, { did }, settings).body)
  assert.deepEqual(bodies, ['(30 new) ok', '30 new messages'])
})

test('a name from right to left is isolated from the words around it', () => {
  const [name, isolated] = ['דנה 2', '\u2068דנה 2\u2069']
  const person = { did, handle: 'dana.test', displayName: name }
  assert.equal(wordAlert({ ...content, name }, person, shown).title, `dana.test (${isolated}) in ${isolated}`)
  const nameOf = () => wordName(person, { standIn: '', withHandle: true })
  const session = { me: { did: 'me' }, nameOf, shortNameOf: () => name } as unknown as Session
  const title = (info: Partial<ConversationInfo>) => titleOf({ name: '', ...info } as ConversationInfo, session)
  assert.equal(title({ directWith: did }), `${isolated} (@dana.test)`)
  assert.equal(title({ members: ['a', 'b'] }), `${isolated}, ${isolated}`)
  noteDevices([{ deviceId: 'phone', name: `\u2069${name}` }])
  assert.equal(deviceName('phone'), isolated)
})

test('devices are told apart by when they were added, and never by a random id', () => {
  const namesOf = (...times: string[]) =>
    noteDevices(
      times.map(registeredAt => ({ deviceId: crypto.randomUUID(), name: 'Safari on iPhone', registeredAt })),
    ).map(({ deviceId }) => deviceName(deviceId))
  assert.deepEqual(namesOf('2026-03-01T12:00:00Z'), ['Safari on iPhone'])
  for (const other of ['2026-03-09T12:00:00Z', '2026-03-01T12:05:00Z', '2026-03-01T12:00:07Z']) {
    const names = namesOf('2026-03-01T12:00:00Z', other)
    assert.equal(new Set(names).size, 2)
    for (const name of names) assert.match(name, /^Safari on iPhone \(added .*2026.*\)$/)
  }
  assert.equal(deviceName(crypto.randomUUID()), 'Unnamed device')
})

test('a common error says what to do', () => {
  for (const code of ['RateLimitExceeded', 'Overloaded', 'InternalServerError', 'QueueFull', 'TransferTampered'])
    assert.match(describe(new CatbirdError(code, 'jargon')), /try again/i, code)
})
