// Sorting and searching people, as members of a club type and paste names.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { byName, findPeople } from '../src/people/find.js'
import { withNames, wordName } from '../src/text/names.js'

const people = [
  { did: 'zoe', handle: 'zm.test', displayName: 'Zoë Müller' },
  { did: 'oezlem', handle: 'o-1.test', displayName: 'Özlem O’Neil' },
  { did: 'hans', handle: 'hp.test', displayName: 'Hans-Jürgen Weiß' },
  { did: 'anna', handle: 'as.test', displayName: 'anna Schroeder' },
  { did: 'kenji', handle: 'k.test', displayName: '佐藤 健二' },
  { did: 'pete', handle: 'pete.test' },
]
const personOf = (did: string) => people.find(person => person.did === did) ?? { did }
const names = { personOf, nameOf: (did: string) => wordName(personOf(did), { standIn: '…', withHandle: true }) }
const dids = people.map(({ did }) => did)

test('people are sorted by name, whatever its case and accents', () => {
  assert.deepEqual(byName(dids, names), ['anna', 'hans', 'oezlem', 'pete', 'zoe', 'kenji'])
})

test('a name is found however it is typed or pasted', () => {
  const spellings = {
    zoe: ['muller', 'MUELLER', 'Müller, Zoë', '"Zoe\u0308\u00a0Müller"', '\ufeffZoë\r\n', 'Z. Müller', 'ＺＯＥ'],
    hans: ['Hans Juergen', 'hansjürgen', 'Hans–Jürgen', 'WEISS', '＠hp.test', 'Hans-Jürgen Weiß (@hp.test)'],
    oezlem: ["o'neil", 'oneil', 'O´Neil', 'Oezlem', 'o-1.test'],
    anna: ['Schröder', 'schroeder'],
    kenji: ['佐藤健二', '佐藤\u3000健二'],
    pete: [' @Pete.test ', 'https://bsky.app/profile/pete.test'],
  }
  for (const [did, all] of Object.entries(spellings))
    for (const typed of all) assert.deepEqual(findPeople(dids, typed, names), [did], typed)
  for (const typed of ['Zoë Weiß', '???', 'x'.repeat(5000), 'ﷺ'.repeat(200)])
    assert.deepEqual(findPeople(dids, typed, names), [], typed)
})

test('only a listed mention of a known person becomes a name', () => {
  const content = { text: '@zm.test, ask @hp.test and @pete.test', mentions: ['zoe', 'pete', 'nobody'] }
  const { text } = withNames(content, personOf, person => wordName(person, { standIn: '…' }))
  assert.equal(text, '@Zoë Müller, ask @hp.test and @pete.test')
})
