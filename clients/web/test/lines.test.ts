import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { MessageEntry, TimelineEntry } from '@catbird/client'
import { linesOf, statementsOf, type PeopleEntry } from '../src/timeline/lines.js'

const day = (n: number) => new Date(Date.UTC(2030, 0, n)).toISOString()
const change = (kind: 'joined' | 'left', did: string, by?: string): PeopleEntry => ({
  kind,
  key: did,
  at: day(1),
  did,
  by,
})
const device = (did: string, at = day(1)): PeopleEntry => ({ kind: 'device', key: did, at, did, deviceId: 'phone' })
const message = (at: string) => ({ kind: 'message', key: at, at }) as MessageEntry

test('changes of members and devices in a row share a line', () => {
  const entries: TimelineEntry[] = [change('joined', 'b'), device('c'), message(day(2)), device('d'), device('e')]
  const sizes = linesOf(entries).map(({ content }) => (content.kind === 'people' ? content.entries.length : 'message'))
  assert.deepEqual(sizes, [2, 'message', 2])
})

test('a line that the device has noticed late does not put the days out of order', () => {
  const late = { ...change('left', 'b'), at: day(5) }
  const lines = linesOf([message(day(1)), late, message(day(2)), device('c', day(5))])
  assert.deepEqual(
    lines.map(line => line.at),
    [1, 2, 2, 5].map(day),
  )
})

test('a new device stands behind what was written before it was noticed, and before its own messages', () => {
  const from = (deviceId: string, n: number) => ({ ...message(day(n)), sender: 'b', deviceId })
  const order = (...entries: TimelineEntry[]) =>
    linesOf([device('b', day(5)), ...entries]).map(({ content }) =>
      content.kind === 'message' ? content.deviceId : 'line',
    )
  assert.deepEqual(order(from('old', 2), from('phone', 3), from('old', 4)), ['old', 'line', 'phone', 'old'])
  assert.deepEqual(order(from('old', 2), from('old', 6)), ['old', 'line', 'old'])
  assert.deepEqual(order(from('old', 2), change('left', 'b'), from('other', 3)), ['old', 'line', 'other'])
})

test('a line has one sentence for each author and verb, in order, and one for all new devices', () => {
  const entries = [
    ...[change('joined', 'b', 'a'), device('x'), change('joined', 'c', 'a'), change('joined', 'd', 'b')],
    ...[change('left', 'c', 'c'), change('left', 'd', 'd'), change('left', 'b', 'a'), change('left', 'e')],
    ...[device('y'), device('x'), device('f'), change('left', 'f')],
  ]
  assert.deepEqual(
    statementsOf(entries).map(({ by = '?', verb, dids }) => `${by} ${verb} ${dids.join()}`),
    ['a added b,c', 'b added d', '? left c,d', 'a removed b', '? removed e,f', '? newDevice x,y'],
  )
})
