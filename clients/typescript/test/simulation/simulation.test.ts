// tier: more
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { cluster } from '../support/clients.js'
import { LONG } from '../support/tier.js'
import { reviewExcuses } from './excuses.js'
import { simulate } from './run.js'
import { countEach } from './tally.js'
import { FIRST_MONTH } from './world.js'

/** These stories wait for many seconds, or build a release. */
const SLOW = ['oversleeping', 'frozenTab', 'oldRelease', 'succession']

describe('the simulation', () => {
  for (const seed of LONG ? [3, 6, FIRST_MONTH] : [3]) {
    test(`keeps the promise with seed ${seed}`, async t => {
      const { ledger, views, tally } = await simulate(cluster, seed, 10, SLOW)
      t.diagnostic(`judged: ${countEach(tally.judged)}; excuses: ${countEach(tally.excuses)}`)
      assert.deepEqual(reviewExcuses([tally.excuses]).exceeded, [])

      const view = views.find(v => v.member && v.messages.length > 0)!
      const dropped = view.messages.pop()!
      assert.match(ledger.check(views).join(), new RegExp(`lacks ${dropped.text} `), 'the ledger must notice a loss')
    })
  }
})
