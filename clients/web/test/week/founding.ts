// The start of the week: one link gets the club in.
import assert from 'node:assert/strict'
import type { Cast } from './cast.js'
import { each } from './stage.js'
import type { Chat } from './truth.js'

const MAX_TAPS = 5

export async function theFounding(cast: Cast) {
  const alice = await cast.withAccount('alice', 'laptop', 'Alice Moreno')
  const byLink = {
    bob: await cast.withAccount('bob', 'phone', 'Bob Lindqvist'),
    carol: await cast.withAccount('carol', 'phone', 'Carol Okafor'),
    dave: cast.withoutAccount('dave', 'phone'),
    erin: await cast.withAccount('erin', 'laptop', 'Erin Walsh'),
    farid: await cast.withAccount('farid', 'phone', 'Farid Haddad'),
    grace: await cast.withAccount('grace', 'phone', 'Grace Kim'),
    mona: cast.withoutAccount('mona', 'phone', 'Mona Berg'),
    nils: cast.withoutAccount('nils', 'laptop', 'Nils Holm'),
    olga: await cast.withAccount('olga', 'iPhone', 'Olga Petrenko'),
    pete: await cast.withAccount('pete', 'phone'),
  }
  const visitors = Object.values(byLink)
  const quentin = await cast.withPreviousRelease('quentin')
  const club: Chat = { name: 'Climbing club' }
  let link = ''

  const scenes = {
    async 'Sunday: Alice founds the club, and shares one link'() {
      await quentin.signsIn()
      await alice.visits(async () => {
        await alice.signsIn()
        link = await alice.createsWithLink(club, quentin)
      })
      await quentin.accepts(club)
    },

    async 'Sunday: ten people ask with the link, and Alice lets them in'() {
      await each(visitors, person => person.follows(link, club, alice))
      await alice.letsIn(club, visitors)
      assert.ok(alice.taps <= MAX_TAPS, `Alice has needed ${alice.taps} taps`)
      await quentin.says(club, 'Quentin here, on an old version')
    },
  }
  return { scenes, club, alice, visitors, quentin, ...byLink }
}
