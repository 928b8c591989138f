// The week in short, with the three accounts of the demo.
import { after } from 'node:test'
import { Cluster } from '../../../typescript/test/support/cluster.js'
import { each, Stage } from './stage.js'
import type { Chat, Device } from './truth.js'

const cluster = await Cluster.start({ WEB_PUSH_ALLOW_HOSTS: '127.0.0.1' }, 1, 'build/demo')
after(() => cluster.close())
const stage = new Stage()
const cast = (name: string, kind: Device['kind']) =>
  stage.cast(name, kind, {
    handle: name,
    url: `${cluster.url}/?user=${name}&plain&offline`,
    signIn: () => Promise.resolve(),
  })

const [alice, bob, carol] = [cast('alice', 'laptop'), cast('bob', 'phone'), cast('carol', 'phone')]
const bobsLaptop = bob.at('laptop')
const club: Chat = { name: 'Climbing club' }

stage.play({
  async 'Alice founds a club'() {
    await each([bob, carol], person => person.signsIn())
    await alice.visits(async () => {
      await alice.signsIn()
      await alice.creates(club, [bob])
      await alice.says(club, 'Welcome!')
      await alice.checksMembers(club)
    })
    await bob.accepts(club, 'Hello')
  },

  async 'Carol is added while Bob’s app is closed'() {
    await alice.visits(async () => {
      await alice.adds(club, carol)
      await alice.says(club, 'Say hello to Carol')
      await alice.renames(club, 'Boulder Buddies')
    })
    await bob.glances(200)
    await carol.visits(async () => {
      await carol.accepts(club, 'Good to be here')
      await carol.sendsPhotos(club, 2)
    })
  },

  async 'Alice changes her mind, and Bob hears of it'() {
    await bob.turnsOnNotifications()
    await bob.visits(async () => {
      await bob.reacts(club, 'Good to be here', '👍')
      await bob.replies(club, 'Welcome!', 'When do we meet?')
      await bob.catchesUp(club)
    })
    await alice.visits(async () => {
      await alice.edits(club, 'Welcome!', 'Welcome, both of you!')
      await alice.deletes(club, 'Say hello to Carol')
      await alice.setsTimer(club, '1 day')
      await alice.says(club, 'The door code is 1234')
      await alice.setsTimer(club)
      await alice.replies(club, 'When do we meet?', 'At seven')
    })
    await bob.checksNotifications()
    await bob.checksList()
  },

  async 'Bob gets a laptop, and Carol leaves'() {
    await bob.visits(async () => {
      await bob.reads(club)
      await bobsLaptop.signsIn(club)
      await bobsLaptop.getsHistory(bob)
    })
    await carol.leaves(club)
    await bobsLaptop.saysInAHurry(club, 'Just the two of us')
    await each([alice, bob, carol], person => person.rereads(club))
  },
})
