// The story of the week. To add a scene, add an entry; what a person can do is in people.ts.
// The texts of a chat must differ. Only messages and reading may happen at the same time, so that the truth has one
// order of the changes.
import type { Cast } from './cast.js'
import { theFounding } from './founding.js'
import { each } from './stage.js'
import type { Chat } from './truth.js'

export async function theWeek(cast: Cast): Promise<Record<string, () => Promise<unknown>>> {
  const { scenes, club, alice, bob, carol, dave, erin, farid, grace, mona, nils, olga, pete, quentin } =
    await theFounding(cast)
  const hugo = await cast.withAccount('hugo', 'phone')
  const ines = await cast.withAccount('ines', 'phone', 'Inês Costa')
  const jonas = await cast.withAccount('jonas', 'laptop', 'Jonas Weber')
  const kenji = await cast.withAccount('kenji', 'phone', '佐藤 健二')
  const lena = await cast.withAccount('lena', 'phone', 'Lena Novak')
  const [alicesPhone, bobsLaptop] = [alice.at('phone'), bob.at('laptop')]
  const carolsNewPhone = carol.at('new phone')
  const trip: Chat = { name: 'Saturday’s cars' }
  const direct: Chat = {}
  let carolsCode = ''

  return {
    ...scenes,

    async 'Monday: most look in, and five more people sign in'() {
      await each([hugo, ines, jonas, kenji, lena], person => person.signsIn())
      await each([mona, pete], person => person.turnsOnNotifications())
      await alice.visits(async () => {
        await alice.says(club, 'Welcome, everybody!', 'We climb on Tuesdays at seven.')
        await bob.accepts(club, 'Hello all', 'Is there a bike rack?')
        await alice.says(club, 'Yes, behind the hall')
        await alice.checksMembers(club)
      })
      await carol.accepts(club, 'Good to be here 🎉')
      await each([farid, grace], person => person.glances(300))
      await each([mona, nils, olga], person => person.accepts(club))
      await Promise.all([dave.accepts(club, 'hi'), erin.accepts(club, 'Do I need my own shoes?')])
      await bob.visits(async () => {
        await bob.replies(club, 'Do I need my own shoes?', 'You can rent them')
        await bob.reacts(club, 'We climb on Tuesdays at seven.', '👍')
        await bob.dismisses('backup')
      })
    },

    async 'Monday evening: Alice corrects the time, and the closed apps ring'() {
      await mona.visits(async () => {
        await mona.reacts(club, 'We climb on Tuesdays at seven.', '👍')
        await mona.replies(club, 'We climb on Tuesdays at seven.', 'Could we start later?')
        await mona.says(club, 'Love you, see you at home')
        await mona.catchesUp(club)
      })
      await nils.replies(club, 'Love you, see you at home', 'Wrong chat?')
      await alice.visits(async () => {
        await alice.edits(club, 'We climb on Tuesdays at seven.', 'We climb on Tuesdays at eight.')
        await alice.says(club, 'Eight it is')
        await alice.reacts(club, 'Wrong chat?', '😂')
      })
      await each([mona, pete], person => person.checksNotifications())
      await mona.visits(async () => {
        await mona.checksList()
        await mona.deletes(club, 'Love you, see you at home')
      })
      await each([carol, nils], person => person.checksList())
    },

    async 'Tuesday: people are added while the other apps are closed'() {
      await alice.adds(club, hugo)
      await carol.glances(0)
      await farid.accepts(club, 'Sorry, I only saw this now')
      await alice.visits(async () => {
        await alice.adds(club, ines, jonas)
        await alice.says(club, 'Say hello to the new ones')
      })
      await each([bob, dave], person => person.glances(500))
      await hugo.accepts(club, 'Thanks for having me')
      await Promise.all([carol.says(club, 'Hello Hugo!', 'See you tonight'), ines.accepts(club, 'Olá!')])
      await erin.sendsPhotos(club, 3, 'The new routes')
      await dave.saysInAHurry(club, 'running late, start without me')
      await bob.checksMembers(club)
    },

    async 'Wednesday: the club gets a new name, and Bob a laptop'() {
      await alice.renames(club, 'Boulder Buddies')
      await carol.says(club, 'Nice name')
      await bob.visits(async () => {
        await bobsLaptop.signsIn(club)
        await bobsLaptop.getsHistory(bob)
      })
      await bobsLaptop.says(club, 'Typing is so much easier here', 'The topo is at www.example.com/topo')
      await each([erin, hugo, bob], person => person.reads(club))
      await farid.visits(async () => {
        await farid.startsChat(direct, carol)
        await farid.says(direct, 'Did you take my chalk bag?')
      })
      await carol.accepts(direct, 'Oops, yes', 'I will bring it on Saturday')
    },

    async 'Thursday: Dave leaves, two more are added, and a second group starts'() {
      await dave.visits(async () => {
        await dave.says(club, 'my knee says no. bye all')
        await dave.leaves(club)
      })
      await ines.glances(200)
      await alice.visits(async () => {
        await alice.adds(club, kenji)
        await alice.adds(club, lena)
        await alice.says(club, 'Get well soon, Dave', 'Who drives on Saturday?')
      })
      await Promise.all([kenji.accepts(club, 'よろしくお願いします'), jonas.accepts(club, 'I have four seats')])
      await carol.visits(async () => {
        await carol.picks(trip, [bob, farid, jonas])
        await carol.says(trip, 'Eight o’clock at the station?')
      })
      await Promise.all([bob.accepts(trip, 'Fine with me'), farid.accepts(trip, 'Half past, please')])
      await farid.says(direct, 'Thanks!')
    },

    async 'Thursday evening: two secrets get a timer, and Bob reads on one of his devices'() {
      await farid.whispers(direct, 'My locker is number 42', () => carol.reads(direct))
      await farid.turnsOnNotifications()
      await carol.says(direct, 'Found it')
      await bob.catchesUp(club, bobsLaptop)
      await carol.visits(async () => {
        await carol.setsTimer(trip, '1 day')
        await carol.says(trip, 'The key is under the mat')
        await carol.setsTimer(trip)
      })
      await each([farid, mona], person => person.checksNotifications())
      await farid.checksList()
    },

    async 'Friday: Alice gets a phone, and removes somebody who never wrote'() {
      await alice.visits(async () => {
        await alicesPhone.signsIn(club)
        await alice.removes(club, grace)
      })
      await alicesPhone.says(club, 'Now I can write from the wall')
      await lena.accepts(club, 'Hello! What did I miss?')
      await each([erin, kenji], person => person.glances(800))
      await Promise.all([hugo.says(club, 'Only the chalk drama'), jonas.accepts(trip, 'Half past it is')])
      await bobsLaptop.says(trip, 'I will bring the pads')
      await grace.glances(1000)
    },

    async 'Saturday: the trip, with photos, and Dave is back'() {
      await erin.visits(async () => {
        await erin.reads(club) // Her laptop stays open all day.
        await carol.sendsPhotos(club, 5)
        await Promise.all([ines.says(club, 'What a view', 'Next time I come too'), kenji.sendsPhotos(club, 1, '頂上!')])
        await alicesPhone.adds(club, dave)
        await farid.saysInAHurry(club, 'Who has the car key?')
        await dave.accepts(club, 'knee is fine again')
        await alicesPhone.removes(club, hugo)
        await erin.says(club, 'Welcome back, Dave')
      })
      await jonas.leaves(trip)
      await carol.visits(async () => {
        await carol.says(trip, 'Thanks for driving')
        await carol.reads(club, direct)
        carolsCode = await carol.setsUpBackup()
      })
    },

    async 'Sunday: Carol has lost her phone, and gets everything back while all other apps are closed'() {
      carol.isLost()
      await carolsNewPhone.visits(async () => {
        await carolsNewPhone.signsIn()
        await carolsNewPhone.restores(carol, carolsCode, club, trip)
        await carolsNewPhone.reads(club, trip, direct)
        await carolsNewPhone.says(club, 'My phone is somewhere on that mountain')
      })
    },

    async 'Sunday: everybody reads the whole week again'() {
      await quentin.says(club, 'Still here')
      await each([alice, alicesPhone, dave, erin, hugo, ines, kenji, lena, nils, olga], person => person.rereads(club))
      await each([bob, bobsLaptop, jonas], person => person.rereads(club, trip))
      await each([carolsNewPhone, farid], person => person.rereads(club, trip, direct))
      await lena.checksMembers(club)
    },
  }
}
