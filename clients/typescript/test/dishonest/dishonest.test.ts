// tier: more, dishonest
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import * as client from '@catbird/client'
import { SAFEGUARDS } from '../search/safeguards.js'
import { importWeakened } from '../support/weakened.js'
import { HISTORY_TRICKS } from './history.js'
import { OUTAGE_TRICKS } from './outage.js'
import { simulate } from './run.js'
import { setUp } from './scene.js'
import { TRICKS } from './tricks.js'
import { World } from './world.js'

const MANY = Boolean(process.env.MANY_SEEDS)
const SEEDS = MANY ? Array.from({ length: 100 }, (_, i) => i + 1) : [1, 2]
const MAX_SEEDS_WITHOUT_A_SAFEGUARD = 40

/** Safeguards, each with the attacks that it prevents. Only the first two are part of a short run. */
const TARGETS: [keyof typeof SAFEGUARDS, string[]][] = [
  ['rejoinGainsNothing', ['counterfeit']],
  ['onlyTheRosterWrites', ['intrude']],
  ['writingEndsWithTheEpoch', ['intrude']],
  ['everyLeafIsProven', ['intrude']],
  ['signerHasTheKey', ['addAccomplice']],
  ['ownRemovalCountsAtOnce', ['dropCommits']],
  ['neverPlainAgain', ['counterfeit']],
  ['inviterHasTheKey', ['invite']],
  ['bookmarkIsOfTheOwnAccount', ['intrude', 'changeBookmark']],
]

describe('the simulation with a dishonest server', () => {
  for (const seed of SEEDS) {
    test(`has no reader or writer without a reason with seed ${seed}`, async t => {
      const { violations, encrypted, read, planted, shown, trace } = await simulate(seed)
      t.diagnostic(`${encrypted} messages, ${read} read; ${planted} of the server, ${shown} times shown`)
      assert.deepEqual(violations, [], `${violations.join('\n')}\n\n${trace}`)
      assert(read > 0, 'Carol must be able to read the message from before her removal')
    })
  }

  for (const [name, attacks] of MANY ? TARGETS : TARGETS.slice(0, 2)) {
    const harm = /^(onlyTheRosterWrites|writing)/.test(name) ? 'shows' : 'reads'
    test(`finds a ${harm === 'shows' ? 'writer' : 'reader'} without the safeguard ${name}`, async t => {
      const { Catbird } = await importWeakened<typeof client>('src/index.ts', name, SAFEGUARDS[name])
      for (let seed = 1; seed <= MAX_SEEDS_WITHOUT_A_SAFEGUARD; seed++) {
        const violation = (await simulate(seed, attacks, Catbird)).violations.find(text => text.includes(` ${harm} `))
        if (violation) return t.diagnostic(`with seed ${seed}, ${violation}`)
      }
      assert.fail('no seed has found one')
    })
  }
})

describe('a trick of a dishonest server, sharer or author', () => {
  const inShortRun = [
    'inviterIsInTheRecord',
    'addedAccountIsInTheRoster',
    'copyReachesNoNewcomer',
    'linkIsOfAnAdmin',
    'sharedProofHolds',
    'outageAddsNoReader',
    'unaskedCopyReachesNoNewKey',
  ]
  for (const [name, [edit, trick]] of Object.entries({ ...TRICKS, ...HISTORY_TRICKS, ...OUTAGE_TRICKS })) {
    async function works({ Catbird }: typeof client): Promise<boolean> {
      const world = new World(1, Catbird)
      try {
        await world.start()
        return await trick(await setUp(world))
      } finally {
        await world.close()
      }
    }
    test(`fails with the safeguard ${name}`, async () => assert.equal(await works(client), false))
    if (MANY || inShortRun.includes(name))
      test(`works without the safeguard ${name}`, async () => {
        assert.equal(await works(await importWeakened('src/index.ts', name, [edit])), true)
      })
  }
})
