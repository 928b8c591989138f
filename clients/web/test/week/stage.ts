// Runs a story: each scene is a test, and the judge's verdict is the last one.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { startPushService } from '../../../typescript/test/support/pushservice.js'
import { Judge } from './judge.js'
import { Person, type Account, type World } from './people.js'
import { Truth, type Device } from './truth.js'

export class Stage implements World {
  readonly truth = new Truth()
  readonly judge = new Judge()
  readonly pushService = startPushService()
  readonly profiles = mkdtempSync(join(tmpdir(), 'catbird-week-'))

  /** Returns a person at a first device, which is not signed in yet. */
  cast(name: string, kind: Device['kind'], account: Account): Person {
    for (const label of [account.handle, account.displayName]) if (label) this.truth.names.set(label, name)
    return new Person(name, kind, account, this)
  }

  /** Plays the scenes in their order. A person who is stuck ends the story, but a fault on a screen does not. */
  play(scenes: Record<string, () => Promise<unknown>>): void {
    let isStuck = false
    after(() => rmSync(this.profiles, { recursive: true, force: true }))
    after(async () => (await this.pushService).close())
    for (const [title, scene] of Object.entries(scenes))
      test(title, async t => {
        if (isStuck) return t.skip('an earlier scene has failed')
        isStuck = true
        await scene()
        isStuck = false
      })
    test('every screen was true and quiet', t => {
      const { truth, judge } = this
      judge.checkReach(truth)
      const [messages, devices] = [truth.all('said').length, truth.all('signedIn').length]
      t.diagnostic(`${messages} messages, ${devices} devices, ${judge.visits} visits, ${judge.frames} frames`)
      for (const line of [...judge.checkCalm(truth), ...judge.report()]) t.diagnostic(line)
      assert.equal(judge.faults.length, 0, 'the judge has found faults')
    })
  }
}

/** Does something with several people, two at a time. */
export async function each(people: Person[], action: (person: Person) => Promise<unknown>): Promise<void> {
  const waiting = people.values()
  const work = async () => {
    for (const person of waiting) await action(person)
  }
  for (const result of await Promise.allSettled([work(), work()])) if (result.status === 'rejected') throw result.reason
}
