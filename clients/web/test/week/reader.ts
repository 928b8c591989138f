// How people open the app and read. The other deeds build on this.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Page } from 'playwright-core'
import { list, openSettings } from '../actions.js'
import { button, dialog, log } from '../chat-support.js'
import type { Judge } from './judge.js'
import { receivePushes, type Pushes } from './lockscreen.js'
import { ABOUT_MEMBERS } from './questions.js'
import type { Screen } from './screen.js'
import { type Chat, type Device, type Truth } from './truth.js'
import { Visit } from './visit.js'

export interface Account {
  handle: string
  displayName?: string
  /** The address of the app. */
  url: string
  /** Goes from the app's first page to the list of conversations. */
  signIn(page: Page): Promise<void>
}

export interface World {
  truth: Truth
  judge: Judge
  pushService: Promise<{ subscribe(): Pushes }>
  /** The directory of the browser profiles. */
  profiles: string
}

/** A person at one of their devices. Each action opens the app and closes it again, unless it is open already. */
export class Reader implements Device {
  /** The clicks in the app during the visits that have ended. */
  taps = 0
  #visit?: Visit
  #pushes?: Pushes

  constructor(
    readonly person: string,
    readonly kind: Device['kind'],
    readonly account: Account,
    readonly world: World,
  ) {}

  /** Keeps the app open during `action`. */
  async visits<T>(action: (visit: Visit) => Promise<T>, url = this.account.url): Promise<T> {
    if (this.#visit) return action(this.#visit)
    const { truth, judge, profiles } = this.world
    const viewer = { truth, device: this, since: truth.now }
    const visit = await Visit.start(
      join(profiles, `${this.person}-${this.kind}`),
      url,
      viewer,
      judge,
      this.#pushes?.subscription,
    )
    this.#visit = visit
    try {
      return await action(visit)
    } catch (cause) {
      await visit.photograph()
      throw new Error(`${this.person} is stuck on the ${this.kind}, which shows: ${visit.screen.text}`, { cause })
    } finally {
      this.#visit = undefined
      await visit.end()
      this.taps += visit.taps
    }
  }

  /** Signs in, and waits for the names of the account's groups. They come from another device, which must be open. */
  signsIn(...chats: Chat[]): Promise<void> {
    // An account of the demo is signed in as soon as the page opens.
    const end = this.world.truth.begin({ kind: 'signedIn', device: this })
    return this.visits(async visit => {
      await this.account.signIn(visit.page)
      await list(visit.page).waitFor()
      for (const chat of chats) await this.awaitChat(visit, chat)
      end()
    })
  }

  /** Looks at the list for a moment, and closes the app whether it has caught up or not. */
  glances(milliseconds: number): Promise<void> {
    return this.visits(async ({ page }) => {
      await list(page).waitFor()
      await delay(milliseconds)
    })
  }

  /** Reads what is new in each chat. */
  reads(...chats: Chat[]): Promise<void> {
    return this.visits(async visit => {
      for (const chat of chats) await this.awaitChat(visit, chat)
    })
  }

  /** Looks at the list, and reads each chat from its start. */
  rereads(...chats: Chat[]): Promise<void> {
    for (const chat of chats) this.world.judge.forget(this, chat)
    return this.visits(async () => {
      await this.checksList()
      await this.reads(...chats)
    })
  }

  checksList(): Promise<void> {
    return this.visits(async visit => {
      await this.toList(visit)
      await this.awaitList(visit)
    })
  }

  /** Scrolls through a chat to its end. Its unread count must go, also on the person's `other` device. */
  catchesUp(chat: Chat, other?: Reader): Promise<void> {
    return this.inChat(chat, async visit => {
      for (const device of other ? [this, other] : [this]) this.world.truth.begin({ kind: 'read', chat, device })()
      await log(visit.page).hover()
      await log(visit.page).evaluate(view => view.scrollTo(0, view.scrollHeight))
      await this.awaitList(visit)
      await other?.checksList()
    })
  }

  /** The app must be closed before. */
  async turnsOnNotifications(): Promise<void> {
    this.#pushes = (await this.world.pushService).subscribe()
    await this.visits(async visit => {
      const { page } = visit
      await this.awaitList(visit) // No person is done before the app has joined the group that let them in.
      const end = this.world.truth.begin({ kind: 'subscribed', device: this })
      const isOffered = this.world.truth.chatsOf(this.person).length > 0
      if (!isOffered) await openSettings(page)
      const stored = page.waitForResponse(response => response.url().endsWith('putPushSubscription') && response.ok())
      if (isOffered) await button(page, 'Turn on notifications').click()
      else await page.getByRole('switch', { name: 'Notify me on this device' }).click()
      await stored
      end()
    })
  }

  /** Looks at the notifications, without opening the app. */
  checksNotifications(): Promise<void> {
    return this.visits(visit => receivePushes(visit, this.account.url, this.#pushes!, this.world.judge), 'about:blank')
  }

  inChat<T>(chat: Chat, action: (visit: Visit) => Promise<T>): Promise<T> {
    return this.visits(async visit => {
      await this.awaitChat(visit, chat)
      return action(visit)
    })
  }

  async awaitList(visit: Visit): Promise<void> {
    const findings = () => this.world.judge.ofList(visit.screen.rows ?? [], visit.viewer)
    if (await visit.until(() => findings().length === 0)) return
    this.world.judge.record(this, findings())
    await visit.photograph()
  }

  inDetails(chat: Chat, action: (visit: Visit) => Promise<void>): Promise<void> {
    return this.inChat(chat, async visit => {
      await button(visit.page, 'Details').click()
      await action(visit)
      assert.ok(await visit.until(({ members }) => members !== undefined), 'the details have no members')
      await this.awaitChat(visit, chat)
      await button(dialog(visit.page, 'Details'), 'Close').click()
      await visit.until(({ members }) => members === undefined)
    })
  }

  async toList({ page }: Visit): Promise<void> {
    if (await button(page, 'Back').isVisible()) await button(page, 'Back').click()
    await list(page).waitFor()
  }

  /** Opens a chat, and waits for `isReady`. Like most people, this one agrees to every question about members. */
  async open(visit: Visit, chat: Chat, isReady = (screen: Screen) => screen.chat !== undefined): Promise<void> {
    assert.ok(await this.#watch(visit, chat, isReady), 'the chat is not ready')
  }

  async #watch(visit: Visit, chat: Chat, isReady: (screen: Screen) => boolean | Promise<boolean>): Promise<boolean> {
    const { page } = visit
    if ((await page.evaluate(() => location.hash)) !== chat.route) {
      await this.toList(visit)
      await list(page).locator(`a[href="${chat.route}"]`).click()
    }
    return visit.until(async screen => {
      if (screen.chat?.route !== chat.route) return false
      const question = ABOUT_MEMBERS.find(({ pattern }) => screen.prompts.some(text => pattern.test(text)))
      if (!question) return isReady(screen)
      // The question may go away by itself.
      await button(page, question.button)
        .click({ timeout: 2000 })
        .catch(() => undefined)
      return false
    })
  }

  /** Waits until the chat shows all that it must, and scrolls up for what is missing. What stays wrong is a fault. */
  async awaitChat(visit: Visit, chat: Chat): Promise<void> {
    const { judge } = this.world
    const outstanding = () => judge.outstanding(visit.screen, chat, visit.viewer)
    const isComplete = await this.#watch(visit, chat, async screen => {
      if (outstanding().length === 0) return true
      if (screen.chat?.entries.length && !screen.chat.entries.some(isStart))
        await log(visit.page).evaluate(view => view.scrollTo(0, 0))
      return false
    })
    if (isComplete) return
    judge.record(this, outstanding())
    await visit.photograph()
  }
}

const isStart = (entry: { kind: string; text?: string }) => entry.text === 'Messages are end-to-end encrypted.'
