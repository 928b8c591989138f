// tier: long, week
// A week in which a spammer gets into a group, is removed, tries to return, and is blocked.
import { after } from 'node:test'
import { Network } from '../../../typescript/test/pds/network.js'
import { button } from '../chat-support.js'
import { castOn } from './cast.js'
import { each, Stage } from './stage.js'
import type { Chat } from './truth.js'
import { CANNOT_INVITE } from './unwanted.js'

const network = await Network.start()
after(() => network.close())
const stage = new Stage()
const cast = await castOn(network, stage)
const alice = await cast.withAccount('alice', 'laptop', 'Alice Moreno')
const bob = await cast.withAccount('bob', 'phone', 'Bob Lindqvist')
const sam = await cast.withAccount('sam', 'phone', 'Sam Deals')
const garden: Chat = { name: 'Garden', shares: true }
const direct: Chat = {}
let link = ''

stage.play({
  async 'Monday: Bob, who is no admin, lets a stranger in with his own link'() {
    await bob.signsIn()
    await alice.visits(async () => {
      await alice.signsIn()
      await alice.creates(garden, [bob])
      await alice.says(garden, 'The seeds have arrived')
    })
    await bob.visits(async () => {
      await bob.accepts(garden, 'I will ask around for help')
      link = await bob.copiesLink(garden)
    })
    await sam.follows(link, garden, bob)
    await bob.visits(async () => {
      await bob.letsIn(garden, [sam])
      await sam.accepts(garden, 'Cheap watches', 'Only today', 'Write to me')
    })
  },

  async 'Tuesday: he writes to Bob too'() {
    await sam.visits(async () => {
      await sam.startsChat(direct, bob)
      await sam.says(direct, 'A watch for you?')
    })
    await bob.accepts(direct, 'No, thanks')
  },

  async 'Wednesday: Alice removes him, and deletes his messages for everybody'() {
    await alice.visits(async () => {
      await alice.removesAndDeletes(garden, sam)
      await alice.says(garden, 'Sorry about that')
    })
    await bob.rereads(garden)
  },

  async 'Thursday: he asks again with Bob’s link, and Bob cannot let him in'() {
    await sam.asksAgain(link, garden)
    await bob.refuses(garden, sam)
  },

  async 'Friday: Bob blocks him from the menu of their chat, and his next try reaches nobody'() {
    await sam.says(direct, 'Last chance')
    await bob.blocks(direct, sam)
    await sam.inChat(direct, async ({ page }) => {
      await button(page, 'Invite again').click()
      await page.getByText(CANNOT_INVITE).waitFor()
    })
    await alice.says(garden, 'We sow on Saturday')
    await each([alice, bob], person => person.rereads(garden))
  },
})
