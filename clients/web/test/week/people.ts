// What people do. They use only the app's buttons and fields, and record each deed in the truth.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Page } from 'playwright-core'
import { list, openSettings, row } from '../actions.js'
import { box, button, dialog, drawPicture, log, message } from '../chat-support.js'
import type { Judge } from './judge.js'
import { receivePushes, type Pushes } from './lockscreen.js'
import { ABOUT_MEMBERS, BANNERS } from './questions.js'
import type { Screen } from './screen.js'
import { labelOf, type Chat, type Device, type Said, type Truth } from './truth.js'
import { Visit } from './visit.js'

export interface Account {
  handle: string
  displayName?: string
  /** The address of the app. */
  url: string
  /** Goes from the app's first page to the list of conversations. */
  signIn(page: Page): Promise<void>
}

type Named = { person: string; account: Pick<Account, 'handle'> }

export interface World {
  truth: Truth
  judge: Judge
  pushService: Promise<{ subscribe(): Pushes }>
  /** The directory of the browser profiles. */
  profiles: string
}

/** A person at one of their devices. Each action opens the app and closes it again, unless it is open already. */
export class Person implements Device {
  /** The clicks in the app during the visits that have ended. */
  taps = 0
  #visit?: Visit
  #pushes?: Pushes

  constructor(
    readonly person: string,
    readonly kind: Device['kind'],
    readonly account: Account,
    private readonly world: World,
  ) {}

  /** Returns the same person at a device that is not signed in yet. */
  at(kind: Device['kind']): Person {
    return new Person(this.person, kind, this.account, this.world)
  }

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
      for (const chat of chats) await this.#read(visit, chat)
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
      for (const chat of chats) await this.#read(visit, chat)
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
      await this.#toList(visit)
      await this.#awaitList(visit)
    })
  }

  /** Scrolls through a chat to its end. Its unread count must go, also on the person's `other` device. */
  catchesUp(chat: Chat, other?: Person): Promise<void> {
    return this.#in(chat, async visit => {
      for (const device of other ? [this, other] : [this]) this.world.truth.begin({ kind: 'read', chat, device })()
      await log(visit.page).hover()
      await log(visit.page).evaluate(view => view.scrollTo(0, view.scrollHeight))
      await this.#awaitList(visit)
      await other?.checksList()
    })
  }

  /** The app must be closed before. */
  async turnsOnNotifications(): Promise<void> {
    this.#pushes = (await this.world.pushService).subscribe()
    await this.visits(async ({ page }) => {
      const end = this.world.truth.begin({ kind: 'subscribed', device: this })
      await openSettings(page)
      const stored = page.waitForResponse(response => response.url().endsWith('putPushSubscription') && response.ok())
      await page.getByRole('switch', { name: 'Notify me on this device' }).click()
      await stored
      end()
    })
  }

  /** Looks at the notifications, without opening the app. */
  checksNotifications(): Promise<void> {
    return this.visits(visit => receivePushes(visit, this.account.url, this.#pushes!, this.world.judge), 'about:blank')
  }

  says(chat: Chat, ...texts: string[]): Promise<void> {
    return this.#in(chat, async visit => {
      for (const text of texts) await this.#send(visit, chat, text, 0)
    })
  }

  replies(chat: Chat, to: string, text: string): Promise<void> {
    return this.#onMessage(chat, to, async (visit, replyTo) => {
      await menuItem(visit.page, 'Reply').click()
      await this.#send(visit, chat, text, 0, replyTo)
    })
  }

  reacts(chat: Chat, to: string, emoji: string): Promise<void> {
    return this.#onMessage(chat, to, async ({ page }, message) => {
      const end = this.world.truth.begin({ kind: 'reacted', chat, message, emoji })
      await sending(page, () => menuItem(page, `React with ${emoji}`).click())
      end()
    })
  }

  edits(chat: Chat, earlier: string, text: string): Promise<void> {
    return this.#onMessage(chat, earlier, async ({ page }, message) => {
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
    return this.#onMessage(chat, text, async ({ page }, message) => {
      const end = this.world.truth.begin({ kind: 'deleted', chat, message })
      await menuItem(page, 'Delete').click()
      await sending(page, () => button(dialog(page, 'Delete this message?'), 'Delete').click())
      end()
    })
  }

  /** Without a time, it turns the timer off. */
  setsTimer(chat: Chat, time?: string): Promise<void> {
    return this.#in(chat, async visit => {
      const { page } = visit
      const end = this.world.truth.begin({ kind: 'setTimer', chat, by: this.person, name: time })
      await page.getByRole('button', { name: /^Disappearing messages/ }).click()
      await sending(page, () => page.getByRole('menuitemradio', { name: time ?? 'Off' }).click())
      end()
      await this.#read(visit, chat)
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
    return this.#in(chat, async visit => {
      const buffer = await drawPicture(visit.page)
      const chooser = visit.page.waitForEvent('filechooser')
      await button(visit.page, 'Attach files').click()
      const files = Array.from({ length: photos }, (_, i) => ({ name: `IMG_${i}.png`, mimeType: 'image/png', buffer }))
      await (await chooser).setFiles(files)
      await this.#send(visit, chat, text, photos)
    })
  }

  /** Closes the app as soon as the message is in the conversation, without waiting for the tick, and looks again. */
  async saysInAHurry(chat: Chat, text: string): Promise<void> {
    const end = await this.#in(chat, async ({ page }) => {
      const end = this.world.truth.begin({ kind: 'said', chat, by: this.person, text, photos: 0 })
      await box(page).fill(text)
      await button(page, 'Send').click()
      await log(page).getByText(text).waitFor()
      return end
    })
    end()
    await this.reads(chat)
  }

  creates(chat: Chat, people: Person[]): Promise<void> {
    return this.#start(chat, people, async page => {
      await button(page, 'New group').click()
      await page.getByLabel('Name', { exact: true }).fill(chat.name ?? '')
      await page.getByLabel('People').fill(handlesOf(people))
      await button(page, 'Create group').click()
    })
  }

  /** Creates a group with one other member, and returns the link that it copies. */
  createsWithLink(chat: Chat, other: Named): Promise<string> {
    return this.visits(async ({ page }) => {
      await this.#start(chat, [other], async () => {
        await button(page, 'New group').click()
        await page.getByLabel('Name', { exact: true }).fill(chat.name ?? '')
        await page.getByLabel('People').fill(other.account.handle)
        await button(page, 'Create with a link').click()
      })
      await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
      await button(page, 'Copy link').click()
      await page.getByText('The link is copied.').waitFor()
      return page.evaluate(() => navigator.clipboard.readText())
    })
  }

  /** Opens an invitation link, signs in for the first time, and sees whom the request waits for. */
  follows(link: string, chat: Chat, creator: Person): Promise<void> {
    const end = this.world.truth.begin({ kind: 'signedIn', device: this }, { kind: 'asked', chat, who: this.person })
    const naming = (start: string) => new RegExp(`${start}(?=.*${chat.name})(?=.*${creator.account.handle})`)
    return this.visits(async visit => {
      assert.ok(await visit.until(({ text }) => naming('With this link').test(text)), 'the link names nobody')
      assert.doesNotMatch(visit.screen.text, /Home Screen/)
      await this.account.signIn(visit.page)
      assert.ok(await visit.until(({ text }) => naming('You have asked').test(text)), 'the request is not sent')
      assert.doesNotMatch(visit.page.url(), /join/)
      end()
    }, link)
  }

  letsIn(chat: Chat, people: Person[]): Promise<void> {
    return this.#in(chat, async visit => {
      const isListed = ({ account }: Person) => visit.screen.prompts.join().includes(account.handle)
      assert.ok(await visit.until(() => people.every(isListed)), 'not everybody is listed')
      const end = this.#beginAdding(chat, people)
      await button(visit.page, 'Let all in').click()
      assert.ok(await visit.until(() => !people.some(isListed)), 'somebody still waits')
      end()
      await this.#read(visit, chat)
    })
  }

  startsChat(chat: Chat, other: Person): Promise<void> {
    return this.#start(chat, [other], async page => {
      await button(page, 'New chat').click()
      await page.getByLabel('Handle').fill(other.account.handle)
      await button(page, 'Start chat').click()
    })
  }

  /** Accepts the invitation, reads the chat, and writes `texts`. */
  accepts(chat: Chat, ...texts: string[]): Promise<void> {
    return this.visits(async visit => {
      await this.#open(visit, chat)
      const end = this.world.truth.begin({ kind: 'accepted', chat, who: this.person })
      await button(visit.page, 'Accept').click()
      await this.#open(visit, chat, screen => !!screen.chat?.writable)
      end()
      await this.says(chat, ...texts)
    })
  }

  adds(chat: Chat, ...people: Person[]): Promise<void> {
    return this.#inDetails(chat, async ({ page }) => {
      const end = this.#beginAdding(chat, people)
      await page.getByRole('textbox', { name: 'Add people' }).fill(handlesOf(people))
      await button(page, 'Add').click()
      for (const person of people) await actionsFor(page, person).waitFor()
      end()
    })
  }

  removes(chat: Chat, other: Person): Promise<void> {
    return this.#inDetails(chat, async ({ page }) => {
      const end = this.world.truth.begin({ kind: 'removed', chat, by: this.person, who: other.person })
      await actionsFor(page, other).click()
      await page.getByRole('menuitem', { name: 'Remove from group' }).click()
      await button(page, 'Remove').click()
      await actionsFor(page, other).waitFor({ state: 'detached' })
      end()
    })
  }

  renames(chat: Chat, name: string): Promise<void> {
    return this.#inDetails(chat, async ({ page }) => {
      const end = this.world.truth.begin({ kind: 'renamed', chat, by: this.person, name })
      await button(page, 'Edit group').click()
      await page.getByLabel('Name', { exact: true }).fill(name)
      await button(page, 'Save').click()
      await dialog(page, 'Edit group').waitFor({ state: 'detached' })
      end()
    })
  }

  checksMembers(chat: Chat): Promise<void> {
    return this.#inDetails(chat, () => Promise.resolve())
  }

  leaves(chat: Chat): Promise<void> {
    return this.#in(chat, async ({ page }) => {
      const end = this.world.truth.begin({ kind: 'left', chat, who: this.person })
      await button(page, 'Details').click()
      await button(page, 'Leave').click()
      await button(dialog(page, 'Leave this conversation?'), 'Leave').click()
      await log(page).waitFor({ state: 'detached' })
      end()
    })
  }

  /** Dismisses a banner, which must then stay away. */
  dismisses(banner: keyof typeof BANNERS): Promise<void> {
    return this.visits(async visit => {
      const end = this.world.truth.begin({ kind: 'dismissed', device: this, banner })
      await this.#answer(visit, banner, 'Dismiss')
      end()
    })
  }

  /** Has the history sent from another device of the account, and compares the codes. */
  getsHistory(from: Person): Promise<void> {
    return this.visits(receiver =>
      from.visits(async sender => {
        const end = this.world.truth.begin({ kind: 'gotHistory', device: this, from })
        await this.#answer(receiver, 'historyOffer', 'Get history')
        await from.#answer(sender, 'historyRequest', 'Answer')
        const pages = [receiver.page, sender.page]
        const [code, other] = await Promise.all(pages.map(page => page.locator('.secret').innerText()))
        assert.equal(code, other)
        for (const page of pages) await button(page, 'The codes match').click()
        for (const page of pages) await page.getByRole('dialog').waitFor({ state: 'detached' })
        end()
      }),
    )
  }

  /** Answers the offer of a backup, waits until that is complete, and returns the recovery code. */
  setsUpBackup(): Promise<string> {
    return this.visits(async visit => {
      const { page } = visit
      const end = this.world.truth.begin({ kind: 'backedUp', device: this })
      await this.#answer(visit, 'backup', 'Set up')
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
      await this.#answer(visit, 'restore', 'Enter code')
      await visit.page.getByLabel('Recovery code').fill(code)
      await button(visit.page, 'Restore').click()
      await visit.page.getByRole('dialog').waitFor({ state: 'detached' })
      end()
      for (const group of groups) await row(visit.page, truth.nameOf(group) ?? '').waitFor()
    })
  }

  async #answer(visit: Visit, banner: keyof typeof BANNERS, answer: string): Promise<void> {
    await this.#toList(visit)
    await button(visit.page.locator('.app-notice', { hasText: BANNERS[banner].pattern }), answer).click()
  }

  #beginAdding(chat: Chat, people: Named[]): () => void {
    const deeds = people.map(({ person }) => ({ kind: 'added' as const, chat, by: this.person, who: person }))
    return this.world.truth.begin(...deeds)
  }

  #start(chat: Chat, people: Named[], fillIn: (page: Page) => Promise<void>): Promise<void> {
    return this.visits(async visit => {
      await this.#toList(visit)
      const { page } = visit
      const before = page.url()
      const end = this.#beginAdding(chat, [this, ...people])
      await fillIn(page)
      await page.waitForURL(url => url.href !== before && url.hash !== '', { waitUntil: 'commit' })
      chat.route = new URL(page.url()).hash
      end()
    })
  }

  async #send(visit: Visit, chat: Chat, text: string, photos: number, replyTo?: Said): Promise<void> {
    const { truth } = this.world
    const label = labelOf({ text, photos })
    assert.ok(!truth.in(chat, 'said').some(fact => labelOf(fact) === label), `the story repeats “${label}”`)
    const end = truth.begin({ kind: 'said', chat, by: this.person, text, photos, replyTo })
    await box(visit.page).fill(text)
    await button(visit.page, 'Send').click()
    await this.#open(visit, chat, screen =>
      (screen.chat?.entries ?? []).some(entry => entry.kind === 'message' && labelOf(entry) === label && entry.sent),
    )
    end()
  }

  #in<T>(chat: Chat, action: (visit: Visit) => Promise<T>): Promise<T> {
    return this.visits(async visit => {
      await this.#read(visit, chat)
      return action(visit)
    })
  }

  /** Opens the menu of a message for `action`. */
  #onMessage(chat: Chat, text: string, action: (visit: Visit, said: Said) => Promise<void>): Promise<void> {
    return this.#in(chat, async visit => {
      await message(visit.page, text)
        .locator('.message-text')
        .click({ button: this.kind === 'laptop' ? 'right' : 'left' })
      await action(visit, this.world.truth.message(chat, text))
      await this.#read(visit, chat)
    })
  }

  async #awaitList(visit: Visit): Promise<void> {
    const findings = () => this.world.judge.ofList(visit.screen.rows ?? [], visit.viewer)
    if (await visit.until(() => findings().length === 0)) return
    this.world.judge.record(this, findings())
    await visit.photograph()
  }

  #inDetails(chat: Chat, action: (visit: Visit) => Promise<void>): Promise<void> {
    return this.#in(chat, async visit => {
      await button(visit.page, 'Details').click()
      await action(visit)
      assert.ok(await visit.until(({ members }) => members !== undefined), 'the details have no members')
      await this.#read(visit, chat)
      await button(dialog(visit.page, 'Details'), 'Close').click()
      await visit.until(({ members }) => members === undefined)
    })
  }

  async #toList({ page }: Visit): Promise<void> {
    if (await button(page, 'Back').isVisible()) await button(page, 'Back').click()
    await list(page).waitFor()
  }

  /** Opens a chat, and waits for `isReady`. Like most people, this one agrees to every question about members. */
  async #open(visit: Visit, chat: Chat, isReady = (screen: Screen) => screen.chat !== undefined): Promise<void> {
    assert.ok(await this.#watch(visit, chat, isReady), 'the chat is not ready')
  }

  async #watch(visit: Visit, chat: Chat, isReady: (screen: Screen) => boolean | Promise<boolean>): Promise<boolean> {
    const { page } = visit
    if ((await page.evaluate(() => location.hash)) !== chat.route) {
      await this.#toList(visit)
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
  async #read(visit: Visit, chat: Chat): Promise<void> {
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

const menuItem = (page: Page, name: string) => page.getByRole('menuitem', { name, exact: true })

/** Waits until the server has a change for which the app shows no tick. */
const sending = (page: Page, click: () => Promise<void>) =>
  Promise.all([page.waitForResponse(response => response.url().endsWith('sendMessage') && response.ok()), click()])

const handlesOf = (people: Person[]) => people.map(({ account }) => account.handle).join(', ')

const actionsFor = (page: Page, { person }: Person) =>
  page.getByRole('button', { name: new RegExp(`^Actions for ${person}`, 'i') })
