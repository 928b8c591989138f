// tier: long, week
// A week of names, pins, polls, mentions, voice notes and announcements. It has a late joiner, a second device,
// a restored backup, and a member on the previous release.
import assert from 'node:assert/strict'
import { after } from 'node:test'
import { memoryStore } from '@catbird/client'
import type { openWithAgent } from '@catbird/client/atproto'
import type { Page } from 'playwright-core'
import { Network } from '../../../typescript/test/pds/network.js'
import { releasedUrl } from '../../../typescript/test/support/released.js'
import { box, button, dialog, log, message } from '../chat-support.js'
import { becomes } from '../worker-support.js'
import { castOn } from './cast.js'
import type { Person } from './people.js'
import { each, Stage } from './stage.js'
import type { Chat } from './truth.js'
import { menuItem, sending } from './writer.js'

const network = await Network.start({ settings: { WEB_PUSH_ALLOW_HOSTS: '127.0.0.1' } })
const stage = new Stage()
const { truth } = stage
const cast = await castOn(network, stage)
const alice = await cast.withAccount('alice', 'laptop', 'Alice Moreno')
const bob = await cast.withAccount('bob', 'phone', 'Bob Lindqvist')
const [bobsLaptop, bobsNewPhone] = [bob.at('laptop'), bob.at('new phone')]
const karin = cast.withoutAccount('karin', 'phone', 'Karin Sandberg')
const karinsLaptop = karin.at('laptop')
const rosa = { person: 'rosa', account: await network.createAccount('rosa') }
truth.names.set(rosa.account.handle, rosa.person)
const released = (await import(new URL('atproto.js', releasedUrl()).href)) as {
  openWithAgent: typeof openWithAgent
}
const rosasClient = await released.openWithAgent(rosa.account.agent, { ...network.options, store: memoryStore() })
after(() => rosasClient.close().finally(() => network.close()))

const choir: Chat = { name: 'Choir', shares: true }
const [ADDRESS, QUESTION] = ['We sing at Mill Lane 4', 'Which evening?']
const MENTION = '@Bob Lindqvist has the key'
let link = ''

const rosasChat = async () => (await rosasClient.loadInbox())[0]!
async function rosasMessages() {
  const timeline = await (await rosasChat()).timeline()
  timeline.close()
  return timeline.entries.filter(entry => entry.kind === 'message')
}

const said = ({ person }: Person, text: string, more = {}) =>
  ({ kind: 'said', chat: choir, by: person, text, photos: 0, ...more }) as const
const inChoir = (person: Person, action: (page: Page) => Promise<unknown>) =>
  person.inChat(choir, ({ page }) => action(page))
const seesPin = (page: Page) => page.getByRole('region', { name: 'Pinned messages' }).getByText(ADDRESS).waitFor()
const seesTotals = (page: Page, ...totals: string[]) => becomes(() => page.locator('.poll b').allInnerTexts(), totals)
const seesNote = (page: Page) =>
  becomes(
    () =>
      log(page)
        .locator('audio')
        .evaluate(({ duration }: HTMLAudioElement) => duration > 1),
    true,
  )
const taps = (page: Page, name: string) => sending(page, () => page.getByRole('checkbox', { name }).click())

/** Sends what `write` has prepared, which others see as `text`. */
const posts = (person: Person, text: string, write: (page: Page) => Promise<unknown>, more = {}) =>
  inChoir(person, async page => {
    const end = truth.begin(said(person, text, more))
    await write(page)
    await sending(page, () => page.getByRole('button', { name: /^Send( poll)?$/ }).click())
    end()
    await person.reads(choir)
  })

stage.play({
  async 'Monday: Alice founds a choir, pins its address, and asks for an evening'() {
    await bob.signsIn()
    await alice.visits(async ({ page }) => {
      await alice.signsIn()
      link = await alice.createsWithLink(choir, rosa)
      await page.keyboard.press('Escape')
      const end = truth.begin({ kind: 'accepted', chat: choir, who: rosa.person })
      await (await rosasChat()).accept()
      end()
      await alice.adds(choir, bob)
      await posts(alice, ADDRESS, () => box(page).fill('We sing at *Mill Lane 4*'))
      await alice.onMessage(choir, ADDRESS, () => menuItem(page, 'Pin').click())
      await seesPin(page)
      await posts(alice, QUESTION, async () => {
        await button(page, 'New poll').click()
        for (const [label, text] of Object.entries({ Question: QUESTION, 'Answer 1': 'Tuesday', 'Answer 2': 'Friday' }))
          await page.getByLabel(label).fill(text)
        await page.getByLabel('Allow several answers').check()
      })
    })
  },

  async 'Tuesday: Bob votes on two devices, and Rosa with a reaction'() {
    await bob.visits(async ({ page }) => {
      await bob.accepts(choir, 'I can do both')
      for (const day of ['Tuesday', 'Friday']) await taps(page, day)
      await bobsLaptop.visits(async ({ page: laptop }) => {
        await bobsLaptop.signsIn(choir)
        await bobsLaptop.getsHistory(bob)
        await inChoir(bobsLaptop, seesPin)
        await seesTotals(laptop, '1', '1')
        await taps(laptop, 'Tuesday')
        await (await rosasChat()).react((await rosasMessages())[1]!.id, '2️⃣')
        await seesTotals(laptop, '0', '2')
        await laptop.getByText('No answer yet: Alice Moreno').waitFor()
      })
    })
  },

  async 'Wednesday: Karin creates an account with her name, Alice lets her in, and she finds the address'() {
    await karin.follows(link, choir, alice)
    await inChoir(alice, async page => {
      const end = alice.beginAdding(choir, [karin])
      await page.getByText('They will be able to read earlier messages and pins.').waitFor()
      await page.getByRole('button', { name: 'Let in' }).click()
      await page.getByRole('button', { name: 'Let in' }).waitFor({ state: 'detached' })
      end()
      await karin.visits(async ({ page: phone }) => {
        await karin.accepts(choir, 'Hello!')
        await seesPin(phone)
        await message(phone, QUESTION).getByText('Shared by Alice Moreno').waitFor()
      })
    })
  },

  async 'Thursday: Bob mutes the choir on his laptop, and Karin’s mention rings on his phone'() {
    await bob.turnsOnNotifications()
    await inChoir(bobsLaptop, async page => {
      await button(page, 'Conversation actions').click()
      await menuItem(page, 'Mute').click()
      await page.getByRole('img', { name: 'Muted' }).waitFor()
    })
    await karin.visits(async ({ page }) => {
      await page.context().grantPermissions(['microphone'])
      await posts(karin, 'Our first bars', async () => {
        await button(page, 'Record a voice note').click()
        await page
          .getByRole('timer')
          .filter({ hasNotText: /0:0[01]/ })
          .waitFor()
        await button(page, 'Stop recording').click()
        await button(page, 'Remove Voice note').waitFor()
        await box(page).fill('Our first bars')
      })
      await posts(karin, MENTION.replace('Bob Lindqvist', bob.account.handle), async () => {
        await box(page).fill('@lind')
        await page.getByRole('option', { name: 'Bob Lindqvist' }).tap()
        await page.keyboard.type('has the key')
      })
    })
    await bob.checksNotifications()
    await bobsLaptop.visits(async ({ page }) => {
      await page.getByRole('img', { name: 'You are mentioned' }).waitFor()
      await inChoir(bobsLaptop, seesNote)
      await message(page, MENTION).waitFor()
    })
  },

  async 'Friday: only Alice writes from now on, and the others react and find her photos'() {
    await alice.visits(async () => {
      const end = truth.begin({ kind: 'restricted', chat: choir, by: alice.person })
      await alice.inDetails(
        choir,
        async ({ page }) => void (await page.getByLabel('Who can write').selectOption('admins')),
      )
      end()
      await alice.sendsPhotos(choir, 2, 'The hall')
      await alice.reacts(choir, 'The hall', '👍')
    })
    await each([karin, bobsLaptop], person =>
      inChoir(person, async page => {
        await page.getByText('Only admins write here.').waitFor()
        if (person === karin) {
          await button(page, '👍 1 from Alice Moreno').tap()
          await button(dialog(page, 'Who reacted'), 'Close').tap()
          await karin.reacts(choir, 'The hall', '🙏')
        }
        await button(page, 'Details').click()
        await button(page, 'Media, files and links').click()
        await becomes(() => page.getByRole('tabpanel').locator('img').count(), 2)
      }),
    )
  },

  async 'Saturday: a backup brings all of it to Bob’s new phone'() {
    const code = await bob.inChat(choir, () => bob.setsUpBackup())
    await bobsNewPhone.visits(async ({ page }) => {
      await bobsNewPhone.signsIn()
      await bobsNewPhone.restores(bob, code, choir)
      await inChoir(bobsNewPhone, seesPin)
      await Promise.all([seesTotals(page, '0', '2'), seesNote(page), message(page, MENTION).waitFor()])
      await page.getByText('Only admins write here.').waitFor()
    })
  },

  async 'Saturday: with one tap, Alice gives Karin’s laptop what the choir has said'() {
    await karinsLaptop.visits(async ({ page: laptop }) => {
      await karinsLaptop.signsIn(choir)
      await inChoir(alice, async page => {
        const bar = page.getByRole('region', { name: 'Earlier messages' })
        await bar.getByText('Karin').waitFor()
        const end = truth.begin(
          ...[bob, karin].map(({ person: who }) => ({ kind: 'shared', chat: choir, by: alice.person, who }) as const),
        )
        await button(bar, 'Share earlier messages').click()
        await bar.waitFor({ state: 'detached' })
        end()
      })
      await inChoir(karinsLaptop, seesPin)
      await seesNote(laptop)
    })
  },

  async 'Sunday: the previous release has shown every message once'() {
    const messages = await rosasMessages()
    assert.deepEqual(
      messages.map(({ unsupported }) => unsupported),
      truth.in(choir, 'said').map(() => false),
    )
    assert.equal(messages[1]?.text, `${QUESTION}\n1️⃣ Tuesday\n2️⃣ Friday`)
    const note = messages.find(({ text }) => text === 'Our first bars')?.files[0]
    assert.deepEqual([note?.type, (await rosasChat()).info.name], ['audio/webm', 'Choir'])
  },
})
