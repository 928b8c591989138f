// tier: more, mls
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { EngineMember, type Member } from './member.js'
import { createOpenMlsMember } from './openmls.js'
import { createGroup } from './support.js'
import { Validator } from './validator.js'
import { Walk } from './walk.js'
import { importClient, releasedUrl } from '../support/released.js'
import { long } from '../support/tier.js'

const OPERATIONS = ['add', 'welcome', 'external join', 'update', 'removal', 'blank root']

/** Runs a walk, and checks that both kinds of members have done everything. */
async function walk(t: TestContext, seed: number, steps: number, kind: string, create: () => Promise<Member>) {
  const validator = new Validator()
  t.after(() => {
    validator.close()
  })
  const run = new Walk(seed, create, validator)
  await run.run(steps)
  t.diagnostic(
    [...run.counts]
      .map(([event, count]) => `${event}: ${count}`)
      .sort()
      .join(', '),
  )
  for (const operation of OPERATIONS)
    for (const by of ['current', kind]) assert(run.counts.has(`${operation} by ${by}`), `no ${operation} by ${by}`)
}

// With this seed, a short walk covers all operations.
test('a short random walk with OpenMLS in the group', t => walk(t, 4, 25, 'openmls', createOpenMlsMember))

test("the walk's validator refuses a commit with the GroupInfo of another commit", async t => {
  const validator = new Validator()
  t.after(() => {
    validator.close()
  })
  const { groups, groupInfo } = await createGroup(2)
  const [first, second] = [await groups[0].commit([], []), await groups[1].commit([], [])]
  await validator.check({ groupInfo })
  await assert.rejects(validator.check({ commit: first.message, groupInfo: second.groupInfo }), /another tree hash/)
  assert.equal((await validator.check({ commit: first.message, groupInfo: first.groupInfo })).epoch, 2)
})

for (const seed of [1, 2, 3, 4, 5])
  test(`1,000 random steps with OpenMLS in the group, seed ${seed}`, long, t =>
    walk(t, seed, 1000, 'openmls', createOpenMlsMember),
  )

test('a random walk with the previous release in the group', long, async t => {
  const released = await (await importClient(releasedUrl())).tsMls()
  await walk(t, 1, 500, 'released', () => EngineMember.create('released', released))
})
