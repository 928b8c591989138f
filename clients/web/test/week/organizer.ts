// How people start, join, change and leave conversations.
import assert from 'node:assert/strict'
import type { Page } from 'playwright-core'
import { button, dialog, log } from '../chat-support.js'
import { type Chat } from './truth.js'
import type { Account, Reader } from './reader.js'
import { Writer } from './writer.js'

type Named = { person: string; account: Pick<Account, 'handle' | 'displayName'> }

export class Organizer extends Writer {
  creates(chat: Chat, people: Reader[]): Promise<void> {
    return this.#start(chat, people, async page => {
      await button(page, 'New group').click()
      await page.getByLabel('Name', { exact: true }).fill(chat.name ?? '')
      await page.getByLabel('People').fill(handlesOf(people))
      await chooseSharing(page, chat)
      await button(page, 'Create group').click()
    })
  }

  /** Creates a group by ticking fellow members in the checklist. */
  picks(chat: Chat, people: Reader[]): Promise<void> {
    return this.#start(chat, people, async page => {
      await button(page, 'New group').click()
      await page.getByLabel('Name', { exact: true }).fill(chat.name ?? '')
      for (const { account } of people)
        await page.getByRole('checkbox', { name: account.displayName ?? account.handle }).check()
      await chooseSharing(page, chat)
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
        await chooseSharing(page, chat)
        await button(page, 'Create with a link').click()
      })
      return copyLink(page)
    })
  }

  copiesLink(chat: Chat): Promise<string> {
    return this.inChat(chat, async ({ page }) => {
      await button(page, 'Details').click()
      await button(page, 'Invite with a link').click()
      return copyLink(page)
    })
  }

  /** Opens an invitation link while signed in. */
  asksAgain(link: string, chat: Chat): Promise<void> {
    return this.visits(async ({ page }) => {
      const end = this.world.truth.begin({ kind: 'asked', chat, who: this.person })
      await button(page, 'Ask to join').click()
      await page.getByText('You have asked to join').waitFor()
      end()
    }, link)
  }

  refuses(chat: Chat, other: Named): Promise<void> {
    return this.inChat(chat, async visit => {
      const refuse = visit.page.getByRole('button', { name: /^Refuse: / })
      assert.ok(await visit.until(({ requests }) => requests?.length === 1), 'nobody asks')
      await this.awaitChat(visit, chat)
      await visit.photograph()
      const end = this.world.truth.begin({ kind: 'refused', chat, who: other.person })
      await refuse.click()
      await button(visit.page.getByRole('dialog'), 'Refuse').click()
      await refuse.waitFor({ state: 'detached' })
      end()
    })
  }

  /** Opens an invitation link, signs in for the first time, and sees whom the request waits for. */
  follows(link: string, chat: Chat, creator: Reader): Promise<void> {
    const end = this.world.truth.begin({ kind: 'signedIn', device: this }, { kind: 'asked', chat, who: this.person })
    const naming = (start: string) => new RegExp(`${start}(?=.*${chat.name})(?=.*${creator.account.handle})`)
    const pastes = this.kind === 'Home Screen'
    return this.visits(
      async visit => {
        if (pastes) await visit.page.getByLabel('Have an invitation link?').fill(link)
        assert.ok(await visit.until(({ text }) => naming('With this link').test(text)), 'the link names nobody')
        assert.doesNotMatch(visit.screen.text, /AT Protocol/)
        if (this.kind === 'iPhone' || this.kind === 'Instagram') await button(visit.page, 'Continue here').click()
        await this.account.signIn(visit.page)
        assert.ok(await visit.until(({ text }) => naming('You have asked').test(text)), 'the request is not sent')
        assert.doesNotMatch(visit.page.url(), /join/)
        end()
      },
      pastes ? undefined : link,
    )
  }

  letsIn(chat: Chat, people: Reader[]): Promise<void> {
    return this.inChat(chat, async visit => {
      const isListed = ({ account }: Reader) => visit.screen.prompts.join().includes(account.handle)
      assert.ok(await visit.until(() => people.every(isListed)), 'not everybody is listed')
      const end = this.beginAdding(chat, people)
      await visit.page.getByRole('button', { name: people.length > 1 ? 'Let all in' : 'Let in' }).click()
      assert.ok(await visit.until(() => !people.some(isListed)), 'somebody still waits')
      end()
      await this.awaitChat(visit, chat)
    })
  }

  startsChat(chat: Chat, other: Reader): Promise<void> {
    return this.#start(chat, [other], async page => {
      await button(page, 'New chat').click()
      await page.getByLabel('Handle').fill(other.account.handle)
      await button(page, 'Start chat').click()
    })
  }

  /** Accepts the invitation if it needs an answer, reads the chat, and writes `texts`. */
  accepts(chat: Chat, ...texts: string[]): Promise<void> {
    return this.visits(async visit => {
      await this.open(visit, chat)
      const end = this.world.truth.begin({ kind: 'accepted', chat, who: this.person })
      if (this.world.truth.isInvited(chat, this.person)) await button(visit.page, 'Accept').click()
      await this.open(visit, chat, screen => !!screen.chat?.writable)
      end()
      await this.says(chat, ...texts)
    })
  }

  adds(chat: Chat, ...people: Named[]): Promise<void> {
    return this.inDetails(chat, async ({ page }) => {
      const end = this.beginAdding(chat, people)
      await page.getByRole('textbox', { name: 'Add people' }).fill(handlesOf(people))
      await button(page, 'Add').click()
      for (const person of people) await actionsFor(page, person).waitFor()
      end()
    })
  }

  removes(chat: Chat, other: Named): Promise<void> {
    return this.inDetails(chat, async ({ page }) => {
      const end = this.world.truth.begin({ kind: 'removed', chat, by: this.person, who: other.person })
      await actionsFor(page, other).click()
      await page.getByRole('menuitem', { name: 'Remove from group' }).click()
      await button(page, 'Remove').click()
      await actionsFor(page, other).waitFor({ state: 'detached' })
      end()
    })
  }

  removesAndDeletes(chat: Chat, other: Named): Promise<void> {
    return this.inDetails(chat, async ({ page }) => {
      const { truth } = this.world
      const spam = truth.in(chat, 'said').filter(({ by }) => by === other.person)
      const end = truth.begin(
        { kind: 'removed', chat, by: this.person, who: other.person },
        ...spam.map(message => ({ kind: 'deleted' as const, chat, message })),
      )
      await actionsFor(page, other).click()
      await page.getByRole('menuitem', { name: 'Remove from group' }).click()
      await button(page, 'Remove, and delete all their messages for everybody').click()
      await actionsFor(page, other).waitFor({ state: 'detached' })
      end()
    })
  }

  /** Blocks the other side of a direct chat from its menu, which also leaves the chat. */
  blocks(chat: Chat, other: Named): Promise<void> {
    return this.inChat(chat, async ({ page }) => {
      const end = this.world.truth.begin(
        { kind: 'blocked', by: this.person, who: other.person },
        { kind: 'left', chat, who: this.person },
      )
      await button(page, 'Conversation actions').click()
      await page.getByRole('menuitem', { name: 'Block' }).click()
      await button(page.getByRole('dialog'), 'Block').click()
      await log(page).waitFor({ state: 'detached' })
      end()
    })
  }

  appoints(chat: Chat, other: Named): Promise<void> {
    return this.inDetails(chat, async ({ page }) => {
      const end = this.world.truth.begin({ kind: 'appointed', chat, by: this.person, who: other.person })
      const listed = page.waitForResponse(response => response.url().endsWith('putLink') && response.ok())
      await actionsFor(page, other).click()
      await page.getByRole('menuitem', { name: 'Make admin' }).click()
      await listed
      end()
    })
  }

  renames(chat: Chat, name: string): Promise<void> {
    return this.inDetails(chat, async ({ page }) => {
      const end = this.world.truth.begin({ kind: 'renamed', chat, by: this.person, name })
      await button(page, 'Edit group').click()
      await page.getByLabel('Name', { exact: true }).fill(name)
      await button(page, 'Save').click()
      await dialog(page, 'Edit group').waitFor({ state: 'detached' })
      end()
    })
  }

  checksMembers(chat: Chat): Promise<void> {
    return this.inDetails(chat, () => Promise.resolve())
  }

  leaves(chat: Chat): Promise<void> {
    return this.inChat(chat, async ({ page }) => {
      const end = this.world.truth.begin({ kind: 'left', chat, who: this.person })
      await button(page, 'Details').click()
      await button(dialog(page, 'Details'), 'Leave').click()
      await button(dialog(page, 'Leave this conversation?'), 'Leave').click()
      await log(page).waitFor({ state: 'detached' })
      end()
    })
  }

  beginAdding(chat: Chat, people: Named[]): () => void {
    const deeds = people.map(({ person }) => ({ kind: 'added' as const, chat, by: this.person, who: person }))
    return this.world.truth.begin(...deeds)
  }

  #start(chat: Chat, people: Named[], fillIn: (page: Page) => Promise<void>): Promise<void> {
    return this.visits(async visit => {
      await this.toList(visit)
      const { page } = visit
      const before = page.url()
      const end = this.beginAdding(chat, [this, ...people])
      await fillIn(page)
      await page.waitForURL(url => url.href !== before && url.hash !== '', { waitUntil: 'commit' })
      chat.route = new URL(page.url()).hash
      end()
    })
  }
}

/** A new group shares its history. Turning that off is not needed to found one, so it counts as no tap. */
async function chooseSharing(page: Page, { shares }: Chat): Promise<void> {
  if (shares) return
  await page.getByLabel('New members can read earlier messages').evaluate((box: HTMLInputElement) => {
    box.checked = false
    box.dispatchEvent(new Event('change', { bubbles: true }))
  })
}

async function copyLink(page: Page): Promise<string> {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  await button(page, 'Copy link').click()
  await page.getByText('The link is copied.').waitFor()
  return page.evaluate(() => navigator.clipboard.readText())
}

const handlesOf = (people: Named[]) => people.map(({ account }) => account.handle).join(', ')

export const actionsFor = (page: Page, { account }: Named) =>
  button(page, `Actions for ${account.displayName ?? account.handle}`)
