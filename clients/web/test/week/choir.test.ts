// tier: long, week
// A choir's week, in which each day has another obstacle between an announcement and a member.
import assert from 'node:assert/strict'
import { after } from 'node:test'
import { Network } from '../../../typescript/test/pds/network.js'
import { press } from '../actions.js'
import { button } from '../chat-support.js'
import { castOn } from './cast.js'
import { each, Stage } from './stage.js'
import type { Chat } from './truth.js'

const network = await Network.start({ settings: { WEB_PUSH_ALLOW_HOSTS: '127.0.0.1' } })
after(() => network.close())
const stage = new Stage()
const { truth } = stage
const cast = await castOn(network, stage)

// Bob and Erin are at the second PDS.
const alice = await cast.withAccount('alice', 'laptop', 'Alice Moreno')
const bob = await cast.withAccount('bob', 'phone')
const carol = await cast.withAccount('carol', 'phone', 'Carol Okafor')
const erin = await cast.withAccount('erin', 'phone', 'Erin Walsh')
const dave = await cast.withAccount('dave', 'phone')
const olga = await cast.withAccount('olga', 'Home Screen', 'Olga Petrenko')
const sam = await cast.withPreviousRelease('sam')
const carolsNewPhone = carol.at('new phone')
const choir: Chat = { name: 'Choir' }
const altos: Chat = { name: 'Altos' }
let link = ''

stage.play({
  async 'Monday: Bob asks, is let in, and gets the news without opening the app'() {
    await carol.signsIn()
    await alice.visits(async () => {
      await alice.signsIn()
      link = await alice.createsWithLink(choir, carol)
    })
    await Promise.all([carol.accepts(choir), bob.follows(link, choir, alice)])
    await bob.turnsOnNotifications()
    await alice.visits(async () => {
      await alice.letsIn(choir, [bob])
      for (const text of ['Welcome, Bob', 'Tonight is cancelled']) {
        await alice.says(choir, text)
        await bob.checksNotifications()
      }
    })
  },

  async 'Tuesday: Carol makes a subgroup, whose latest message rings with its text'() {
    await carol.visits(async () => {
      await carol.creates(altos, [bob])
      await carol.says(altos, 'Hello, altos', 'We start an hour early')
    })
    await bob.checksNotifications()
    await bob.visits(async visit => {
      await bob.reads(choir, altos)
      await visit.photograph()
      await press(visit.page, 'Stay')
    })
  },

  async 'Wednesday: Bob’s PDS is down while Dave says hello'() {
    await dave.follows(link, choir, alice)
    await alice.letsIn(choir, [dave])
    await network.control('stop', 1)
    await dave.says(choir, 'Hello, I sing bass')
    await network.control('start', 1)
    await carol.says(choir, 'The hall is locked')
    await bob.checksNotifications()
    await bob.reads(choir)
  },

  async 'Thursday: Erin asks inside Instagram, and later opens her browser'() {
    const instagram = erin.at('Instagram')
    await instagram.visits(async visit => {
      const outside = await visit.page.getByRole('link', { name: 'Open in your browser' }).getAttribute('href')
      assert.equal(outside, `${link.replace(/^http/, 'intent')}#Intent;scheme=http;end`)
      await visit.photograph()
      await instagram.follows(link, choir, alice)
      await visit.page.getByRole('link', { name: 'Open in your browser' }).waitFor()
      await visit.page.screenshot({ path: 'build/shots/week-waiting-in-instagram.png' })
    }, link)
    instagram.isLost()
    await alice.visits(async () => {
      await alice.letsIn(choir, [erin])
      await alice.says(choir, 'Bring the red folder')
      await erin.visits(async visit => {
        const end = truth.begin({ kind: 'signedIn', device: erin })
        await erin.account.signIn(visit.page)
        await visit.page.getByText(/alice\.test\)? invited you to “Choir”\. This device cannot verify that/).waitFor()
        end()
        const written = truth.begin({ kind: 'cutOff', chat: choir, who: 'erin' }) // She has yet to accept here.
        await alice.says(choir, 'And a pencil')
        written()
        await alice.inChat(choir, async own => {
          await own.page.getByText('Sent, but not to a device of Erin Walsh').waitFor()
          await own.photograph()
        })
        await erin.accepts(choir)
        await alice.sendsAgain(choir, 'Bring the red folder', 'And a pencil')
        await erin.reads(choir)
      }, link)
    })
  },

  async 'Friday: Carol loses her phone, and gets what was written until she had a new one'() {
    const code = await carol.visits(async () => {
      await carol.says(choir, 'Red it is')
      return carol.setsUpBackup()
    })
    carol.isLost()
    await alice.says(choir, 'The concert is on Sunday', 'Wear black')
    await dave.says(choir, 'I can drive')
    await carolsNewPhone.visits(async () => {
      await carolsNewPhone.signsIn()
      await carolsNewPhone.restores(carol, code, choir, altos)
      await alice.sendsAgain(choir, 'The concert is on Sunday', 'Wear black')
      await carolsNewPhone.reads(choir)
    })
    // He does not bother, but was told.
    await dave.visits(async visit => {
      await visit.page.getByRole('img', { name: 'Missed messages' }).waitFor()
      await visit.photograph()
    })
    await dave.inChat(choir, visit =>
      visit.until(
        ({ chat }) => !!chat?.entries.some(entry => entry.kind === 'message' && entry.offer?.includes('Carol')),
      ),
    )
  },

  async 'Saturday: Alice is away, and Bob lets Olga in, who starts on her Home Screen'() {
    await alice.appoints(choir, bob)
    const copied = await olga.at('iPhone').visits(async visit => {
      await visit.page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
      await press(visit.page, 'Copy link')
      await button(visit.page, 'The link is copied.').waitFor()
      await visit.photograph()
      return visit.page.evaluate(() => navigator.clipboard.readText())
    }, link)
    await olga.follows(copied, choir, alice)
    await olga.turnsOnNotifications()
    await bob.checksNotifications()
    await bob.visits(async () => {
      await bob.letsIn(choir, [olga])
      await bob.says(choir, 'Welcome, Olga')
    })
    await olga.checksNotifications()
  },

  async 'Sunday: a spammer cannot set a timer, and the announcement stays'() {
    await sam.signsIn()
    await alice.adds(choir, sam)
    await sam.accepts(choir)
    await sam.triesTimer(choir)
    await alice.visits(async visit => {
      await alice.removes(choir, sam)
      await visit.photograph()
      await alice.says(choir, 'Doors open at six')
    })
    await each([bob, olga], person => person.checksNotifications())
    await each([bob, carolsNewPhone, dave, erin, olga], person => person.reads(choir))
  },
})
