// What people do with messages.
import assert from 'node:assert/strict'
import type { Page } from 'playwright-core'
import { box, button, dialog, drawPicture, log, message } from '../chat-support.js'
import { labelOf, type Chat, type Said } from './truth.js'
import { Visit } from './visit.js'
import { Reader } from './reader.js'

export class Writer extends Reader {
  says(chat: Chat, ...texts: string[]): Promise<void> {
    return this.inChat(chat, async visit => {
      for (const text of texts) await this.send(visit, chat, text, 0)
    })
  }

  replies(chat: Chat, to: string, text: string): Promise<void> {
    return this.onMessage(chat, to, async (visit, replyTo) => {
      await menuItem(visit.page, 'Reply').click()
      await this.send(visit, chat, text, 0, replyTo)
    })
  }

  reacts(chat: Chat, to: string, emoji: string): Promise<void> {
    return this.onMessage(chat, to, async ({ page }, message) => {
      const end = this.world.truth.begin({ kind: 'reacted', chat, message, emoji })
      await sending(page, () => menuItem(page, `React with ${emoji}`).click())
      end()
    })
  }

  edits(chat: Chat, earlier: string, text: string): Promise<void> {
    return this.onMessage(chat, earlier, async ({ page }, message) => {
      const end = this.world.truth.begin({ kind: 'edited', chat, message, text })
      await menuItem(page, 'Edit').click()
      await box(page).fill(text)
      await sending(page, async () => {
        await button(page, 'Save').click()
        if (this.world.truth.hasNewcomersSince(message)) await button(page.getByRole('dialog'), 'Edit anyway').click()
      })
      end()
    })
  }

  deletes(chat: Chat, text: string): Promise<void> {
    return this.onMessage(chat, text, async ({ page }, message) => {
      const end = this.world.truth.begin({ kind: 'deleted', chat, message })
      await menuItem(page, 'Delete').click()
      await sending(page, () => button(dialog(page, 'Delete this message?'), 'Delete').click())
      end()
    })
  }

  /** Without a time, it turns the timer off. */
  setsTimer(chat: Chat, time?: string): Promise<void> {
    const set = async (visit: Visit) => {
      const { page } = visit
      const end = this.world.truth.begin({ kind: 'setTimer', chat, by: this.person, name: time })
      const control = page.getByRole(chat.name ? 'combobox' : 'button', { name: /^Disappearing messages/ })
      await sending(page, async () => {
        if (chat.name) return void (await control.selectOption(time ?? 'Off'))
        await control.click()
        await page.getByRole('menuitemradio', { name: time ?? 'Off' }).click()
      })
      end()
      await this.awaitChat(visit, chat)
    }
    return chat.name ? this.inDetails(chat, set) : this.inChat(chat, set)
  }

  /** Takes one tap: below a single message, or in the bar for several. */
  sendsAgain(chat: Chat, ...texts: [string, ...string[]]): Promise<void> {
    return this.inChat(chat, async visit => {
      const [{ page }, { truth }] = [visit, this.world]
      const place = texts.length > 1 ? page.getByRole('region', { name: 'Missed messages' }) : message(page, texts[0])
      await button(place, 'Send again').waitFor()
      await visit.photograph()
      const end = truth.begin(
        ...texts.map(text => ({ kind: 'sentAgain' as const, chat, message: truth.message(chat, text) })),
      )
      await button(place, 'Send again').click()
      for (const text of texts) await message(page, text).getByRole('img', { name: 'Sent', exact: true }).waitFor()
      end()
    })
  }

  /** Writes with the shortest timer, and watches the message go after `meanwhile`. */
  whispers(chat: Chat, text: string, meanwhile: () => Promise<void>): Promise<void> {
    return this.visits(async ({ page }) => {
      const { truth } = this.world
      await this.setsTimer(chat, '30 seconds')
      await this.says(chat, text)
      const end = truth.begin({ kind: 'expired', chat, message: truth.message(chat, text) })
      await meanwhile()
      await this.setsTimer(chat)
      await message(page, text).waitFor({ state: 'detached' })
      end()
    })
  }

  sendsPhotos(chat: Chat, photos: number, text = ''): Promise<void> {
    return this.inChat(chat, async visit => {
      const buffer = await drawPicture(visit.page)
      const chooser = visit.page.waitForEvent('filechooser')
      await button(visit.page, 'Attach files').click()
      const files = Array.from({ length: photos }, (_, i) => ({ name: `IMG_${i}.png`, mimeType: 'image/png', buffer }))
      await (await chooser).setFiles(files)
      await this.send(visit, chat, text, photos)
    })
  }

  /** Closes the app as soon as the message is in the conversation, without waiting for the tick, and looks again. */
  async saysInAHurry(chat: Chat, text: string): Promise<void> {
    const end = await this.inChat(chat, async ({ page }) => {
      const end = this.world.truth.begin({ kind: 'said', chat, by: this.person, text, photos: 0 })
      await box(page).fill(text)
      await button(page, 'Send').click()
      await log(page).getByText(text).waitFor()
      return end
    })
    end()
    await this.reads(chat)
  }

  async send(visit: Visit, chat: Chat, text: string, photos: number, replyTo?: Said): Promise<void> {
    const { truth } = this.world
    const label = labelOf({ text, photos })
    assert.ok(!truth.in(chat, 'said').some(fact => labelOf(fact) === label), `the story repeats “${label}”`)
    const end = truth.begin({ kind: 'said', chat, by: this.person, text, photos, replyTo })
    await box(visit.page).fill(text)
    await button(visit.page, 'Send').click()
    await this.open(visit, chat, screen =>
      (screen.chat?.entries ?? []).some(entry => entry.kind === 'message' && labelOf(entry) === label && entry.sent),
    )
    end()
  }

  /** Opens the menu of a message for `action`. */
  onMessage(chat: Chat, text: string, action: (visit: Visit, said: Said) => Promise<void>): Promise<void> {
    return this.inChat(chat, async visit => {
      await message(visit.page, text)
        .locator('.message-text')
        .click({ button: this.kind === 'laptop' ? 'right' : 'left' })
      await action(visit, this.world.truth.message(chat, text))
      await this.awaitChat(visit, chat)
    })
  }
}

export const menuItem = (page: Page, name: string) => page.getByRole('menuitem', { name, exact: true })

/** Waits until the server has a change for which the app shows no tick. */
export const sending = (page: Page, click: () => Promise<void>) =>
  Promise.all([page.waitForResponse(response => response.url().endsWith('sendMessage') && response.ok()), click()])
