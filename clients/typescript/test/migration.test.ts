// tier: more
// A migration that is killed at any write. Other tests check what the recordings show after a whole one.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { memoryStore, type OpenStore, type Options } from '@catbird/client'
import { Lifetime } from '../src/base/async.js'
import { coverageOf } from '../src/messages/coverage.js'
import { toVersion7 } from '../src/migrations/version7.js'
import { tsMls } from '../src/mls/tsmls.js'
import { fromParts, toParts } from '../src/state/layout.js'
import { emptySnapshot } from '../src/state/snapshot.js'
import { Parts } from '../src/store/parts.js'
import { Records } from '../src/store/store.js'
import { readScene } from './stores/scenefile.js'
import { copyableStore, open } from './support/clients.js'
import { recorded, RECORDINGS } from './support/recording.js'
import type { Scene } from './support/scenes.js'
import { long } from './support/tier.js'
import { describeEntry } from './support/timeline.js'

type Changes = Map<string, Uint8Array | undefined>

/** Returns a store that keeps its writes in `changes`, and adds their state before each transaction to `crashes`. */
function above(base: OpenStore, changes: Changes, crashes: Changes[] = []) {
  const commit: NonNullable<OpenStore['commit']> = writes => {
    crashes.push(new Map(changes))
    for (const [key, value] of writes) changes.set(key, value?.slice())
    return Promise.resolve()
  }
  const opened: OpenStore = {
    get: key => (changes.has(key) ? Promise.resolve(changes.get(key)?.slice()) : base.get(key)),
    set: (key, value) => commit([[key, value]]),
    delete: key => commit([[key, undefined]]),
    close: () => Promise.resolve(),
    commit,
  }
  return { open: () => Promise.resolve(opened) }
}

async function assertResumes(t: TestContext, { store, ...device }: Partial<Options>): Promise<void> {
  const base = await (store ?? assert.fail()).open()
  t.after(() => base.close())
  const options = {
    ...device,
    fetch: () => Promise.reject(new Error('offline')),
    identity: { verify: () => new Promise<boolean>(() => undefined) },
  }
  async function contentAfter(changes: Changes, crashes?: Changes[]) {
    const me = await open(t, { ...options, store: above(base, changes, crashes) })
    const content = []
    for (const chat of me.conversations()) {
      const { entries } = await chat.timeline({ limit: 200 })
      const { id, name, members, unread, held, gaps } = chat.info
      const shown = entries.map(entry => [describeEntry(entry), 'id' in entry && entry.id])
      content.push({ id, name, members, unread, held, gaps, shown })
    }
    await me.close()
    return { content: content.sort((a, b) => a.id.localeCompare(b.id)), errors: me.errors }
  }
  const crashes: Changes[] = []
  const whole = await contentAfter(new Map(), crashes)
  assert.ok(crashes.length > 4 && whole.content.some(({ shown }) => shown.length > 1))
  assert.deepEqual(whole.errors, [])
  for (const [i, crash] of crashes.entries()) assert.deepEqual(await contentAfter(crash), whole, `write ${String(i)}`)
}

for (const [release, recording] of Object.entries(RECORDINGS))
  test(
    `the migration of a store of release ${release} resumes after a crash`,
    release === '0.7' ? {} : long,
    async t => {
      await assertResumes(t, await recorded(t, recording, 'bob'))
    },
  )

for (const [scene, name] of [
  ['0.2-messages', 'bob'],
  ['0.2-messages-migrated', 'bob'],
  ['0.3-imported', 'alice'],
  ['0.4-gaps', 'phone'],
] as const)
  test(`the migration of the scene ${scene} resumes after a crash`, async t => {
    const { did, deviceId, values } = (readScene(scene) as Scene<unknown>).devices[name] ?? assert.fail()
    await assertResumes(t, { did, deviceId, store: copyableStore(new Map(values)), protection: 'preferred' })
  })

test('a store whose list of gaps was full in release 0.4 claims nothing before the first one', async () => {
  async function firstCovered(count: number) {
    const records = new Records(await memoryStore().open(), new Lifetime())
    const missing = Array.from({ length: count }, (_, i) => {
      return { reason: 'expired' as const, fromSeq: 50 + 2 * i, toSeq: 50 + 2 * i, position: i, at: 0 }
    })
    await records.set('conversations', ['id'])
    await new Parts(records, 'conversation/id').save(toParts({ ...emptySnapshot('id'), seq: 300, missing }))
    await toVersion7(records, 'did:plc:self', await tsMls())
    const { snapshot } = fromParts('id', (await new Parts(records, 'conversation/id').load()) ?? assert.fail())
    return coverageOf(snapshot)[0]?.toSeq
  }
  assert.deepEqual([await firstCovered(99), await firstCovered(100)], [49, 1])
})
