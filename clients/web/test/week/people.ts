// What people do. They use only the app's buttons and fields, and record each deed in the truth.
// This file adds what they do with their devices.
import assert from 'node:assert/strict'
import { openSettings, row } from '../actions.js'
import { button } from '../chat-support.js'
import { BANNERS } from './questions.js'
import { type Chat, type Device } from './truth.js'
import { Visit } from './visit.js'
import { Organizer } from './organizer.js'

export type { Account, World } from './reader.js'

export class Person extends Organizer {
  /** Returns the same person at a device that is not signed in yet. */
  at(kind: Device['kind']): Person {
    return new Person(this.person, kind, this.account, this.world)
  }

  /** The person never uses this device again, and nobody else can tell. */
  isLost(): void {
    this.world.truth.begin({ kind: 'lost', device: this })()
  }

  /** Dismisses a banner, which must then stay away. */
  dismisses(banner: keyof typeof BANNERS): Promise<void> {
    return this.visits(async visit => {
      const end = this.world.truth.begin({ kind: 'dismissed', device: this, banner })
      await this.answer(visit, banner, banner === 'backup' ? 'No backup' : 'Dismiss')
      end()
    })
  }

  /** Has the history sent from another device of the account, and compares the codes. */
  getsHistory(from: Person): Promise<void> {
    return this.visits(receiver =>
      from.visits(async sender => {
        const end = this.world.truth.begin({ kind: 'gotHistory', device: this, from })
        // The question returns with the request, so “Yes” cannot come too early.
        await from.answer(sender, 'otherDevice', 'Dismiss')
        await this.answer(receiver, 'earlierMessages', 'Get history')
        await from.answer(sender, 'otherDevice', 'Yes')
        const pages = [receiver.page, sender.page]
        const [code, other] = await Promise.all(pages.map(page => page.locator('.secret').innerText()))
        assert.equal(code, other)
        for (const page of pages) await button(page, 'The codes match').click()
        for (const page of pages) await page.getByRole('dialog').waitFor({ state: 'detached' })
        end()
      }),
    )
  }

  /** Answers the banner that suggests a backup, waits until that is complete, and returns the recovery code. */
  setsUpBackup(): Promise<string> {
    return this.visits(async visit => {
      const { page } = visit
      const end = this.world.truth.begin({ kind: 'backedUp', device: this })
      await this.answer(visit, 'backup', 'Set up')
      const code = await page.locator('.secret').innerText()
      await page.getByLabel('Enter the code to confirm').fill(code)
      await button(page, 'Start backup').click()
      await page.getByRole('dialog').waitFor({ state: 'detached' })
      await openSettings(page)
      await page.getByText('Last complete: today').waitFor()
      end()
      return code
    })
  }

  /** Types the recovery code of a lost device's backup, and sees the names of the groups in the list. */
  restores(lost: Person, code: string, ...groups: Chat[]): Promise<void> {
    return this.visits(async visit => {
      const { truth } = this.world
      const backup = truth.all('backedUp').findLast(({ device }) => device === lost)
      const end = truth.begin({ kind: 'gotHistory', device: this, from: lost, backup })
      await this.answer(visit, 'earlierMessages', 'Enter code')
      await visit.page.getByLabel('Recovery code').fill(code)
      await button(visit.page, 'Restore').click()
      await visit.page.getByRole('dialog').waitFor({ state: 'detached' })
      end()
      for (const group of groups) await row(visit.page, truth.nameOf(group) ?? '').waitFor()
    })
  }

  async answer(visit: Visit, banner: keyof typeof BANNERS, answer: string): Promise<void> {
    await this.toList(visit)
    await button(visit.page.locator('.app-banner', { hasText: BANNERS[banner].pattern }), answer).click()
  }
}
