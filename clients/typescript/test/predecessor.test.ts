// A successor waits for the end of its predecessor's log, as long as that has an end.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { emptySnapshot } from '../src/state/snapshot.js'
import type { TaskContext } from '../src/state/taskcontext.js'
import { Predecessor } from '../src/trust/predecessor.js'

function settled(successor?: string, replacedBy?: string) {
  const empty = emptySnapshot('old')
  const snapshot = { ...empty, successor, info: { ...empty.info, status: 'active' as const, replacedBy } }
  const context = { wait: () => Promise.reject(new Error('it waits')) } as unknown as TaskContext
  return new Predecessor(context, () => snapshot).settled('old', 'new')
}

test('a successor does not wait for a predecessor that a restore has made writable again', async () => {
  assert.equal((await settled('new'))?.info.id, 'old')
})

test('a successor waits for a predecessor whose link is pending, or whose log is unread', async () => {
  await assert.rejects(settled(), /it waits/)
  await assert.rejects(settled('other'), /it waits/)
  await assert.rejects(settled('new', 'new'), /it waits/)
})
