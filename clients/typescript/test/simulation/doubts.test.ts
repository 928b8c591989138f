// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Conversation } from '@catbird/client'
import { cluster } from '../support/clients.js'
import type { Device } from './device.js'
import { whyUnconfirmed } from './doubts.js'
import type { Sent } from './ledger.js'
import type { Exchange } from './link.js'
import { Traffic } from './traffic.js'
import { World } from './world.js'

/** Alice starts a group with Carol, who invites `invitee` at time 20. Returns why Bob's device may doubt Alice. */
function whyAlice(lostKey: string, invitee: string, installedAt: number) {
  const world = new World(cluster, 4)
  const [alice, bob] = world.accounts
  world.ledger.causes.push({ kind: 'deletedRecord', device: lostKey, from: 0, to: Infinity })
  world.ledger.grants.push(
    { device: 'alice1', convo: 'chat', added: ['alice', 'carol'], at: 10 },
    { device: 'carol1', convo: 'chat', added: [invitee], at: 20 },
  )
  const device = { name: 'bob1', account: bob, installedAt, traffic: new Traffic() } as Device
  const chat = { id: 'chat', info: { unconfirmed: { members: [alice!.did] } } } as Conversation
  return whyUnconfirmed(world, device, chat)
}

test('a deleted key explains doubts about earlier members only if it has invited the device', () => {
  assert.equal(whyAlice('carol1', 'bob', 0), 'deletedKey')
  assert.equal(whyAlice('carol2', 'bob', 0), undefined)
  assert.equal(whyAlice('carol1', 'dave', 0), undefined)
  assert.equal(whyAlice('carol1', 'bob', 30), undefined)
})

/** The database goes back from time 30 to 20. Bob's device reads a message of time 50, and doubts Carol. */
function whyAfterRestore(addedAt: number) {
  const world = new World(cluster, 4)
  const [, bob, carol] = world.accounts
  world.ledger.causes.push({ kind: 'restore', from: 20, to: 30 })
  world.ledger.grants.push({ device: 'alice1', convo: 'chat', added: ['carol'], at: addedAt })
  world.ledger.sent.set('a', { convo: 'chat', from: 50, to: 51, readers: [{ device: 'bob1' }] } as Sent)
  const device = { name: 'bob1', account: bob, installedAt: 0, traffic: new Traffic() } as Device
  return whyUnconfirmed(world, device, { id: 'chat', info: { unconfirmed: { members: [carol!.did] } } } as Conversation)
}

test('a restore explains doubts only about changes between its backup and the recovery of the device', () => {
  assert.deepEqual([10, 25, 40, 60].map(whyAfterRestore), [undefined, 'restore', 'restore', undefined])
})

/** Alice invites Bob at time 10, and Carol at `addedAt`. Bob's device shows `states`, and rejoins at time 30. */
function whyCarol(addedAt: number, ...states: ('invitation' | 'joining' | 'active')[]) {
  const world = new World(cluster, 4)
  const [, bob, carol] = world.accounts
  world.ledger.causes.push({ kind: 'expiry', convo: 'chat', upToSeq: 100 }) // It deletes no commits.
  world.ledger.grants.push(
    { device: 'alice1', convo: 'chat', added: ['bob'], at: 10 },
    { device: 'alice1', convo: 'chat', added: ['carol'], at: addedAt },
  )
  const traffic = new Traffic()
  const exchange = (method: string) => ({ method, input: 'convoId=chat', status: 200, output: '{}' }) as Exchange
  traffic.note(exchange('getWelcome'), 11)
  for (const state of states)
    traffic.of('chat').noteShown({ accepted: state !== 'invitation', status: state === 'joining' ? state : 'active' })
  traffic.note(exchange('getGroupInfo'), 30)
  const device = { name: 'bob1', account: bob, installedAt: 0, traffic } as Device
  const chat = { id: 'chat', info: { unconfirmed: { members: [carol!.did] } } } as Conversation
  return whyUnconfirmed(world, device, chat)
}

test('a rejoin explains only doubts about additions since an invitation that the device still showed', () => {
  assert.equal(whyCarol(20, 'invitation'), 'lateStart')
  assert.equal(whyCarol(20, 'invitation', 'joining'), 'lateStart')
  assert.equal(whyCarol(20, 'invitation', 'active', 'joining'), undefined)
  assert.equal(whyCarol(5, 'invitation'), undefined)
  assert.equal(whyCarol(40, 'invitation'), undefined)
})

/** Bob and Carol are removed at `removedAt`, and Carol is added again at time 40. Bob's device makes `requests` at times 20, 21 and so on. */
function whyReturned(removedAt: number, wasActive: boolean, ...requests: string[]) {
  const world = new World(cluster, 4)
  const [, bob, carol] = world.accounts
  for (const removed of ['bob', 'carol'])
    world.ledger.removals.push({ device: 'alice1', convo: 'chat', removed, from: removedAt, done: true })
  world.ledger.grants.push(
    { device: 'alice1', convo: 'chat', added: ['bob', 'carol'], at: 1 },
    { device: 'alice1', convo: 'chat', added: ['carol'], at: 40 },
  )
  const traffic = new Traffic()
  const note = (method: string, query: string, at: number) => {
    traffic.note({ method, input: `convoId=chat&${query}`, status: 200, output: '{}' }, at)
  }
  note('getWelcome', 'afterSeq=0', 2)
  traffic.of('chat').noteShown({ accepted: wasActive, status: 'active' })
  for (const [i, method] of requests.entries())
    if (method === 'getWelcome') note(method, 'afterSeq=9', 50)
    else note(method, method === 'commit' ? 'commit=AA' : '', 20 + i)
  const device = { name: 'bob1', account: bob, installedAt: 0, traffic } as Device
  const chat = { id: 'chat', info: { unconfirmed: { members: [carol!.did] } } } as Conversation
  return whyUnconfirmed(world, device, chat)
}

test("a former member's rejoin explains doubts about another one, until the next commit", () => {
  assert.equal(whyReturned(10, true, 'getGroupInfo', 'commit'), 'readdition')
  assert.equal(whyReturned(30, true, 'getGroupInfo', 'commit'), undefined)
  assert.equal(whyReturned(10, true, 'getGroupInfo', 'commit', 'commit'), undefined)
  assert.equal(whyReturned(10, true, 'commit'), undefined)
})

test('a second welcome is a late start only if the device has never answered the first', () => {
  assert.equal(whyReturned(10, false, 'getWelcome'), 'lateStart')
  assert.equal(whyReturned(10, true, 'getWelcome'), undefined)
})
