// tier: more
// How often honest people are asked about members.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird } from '@catbird/client'
import { Random } from '../simulation/random.js'
import { Club, type Person } from './club.js'
import { long } from '../support/tier.js'

const WEEKS = 6
const EVENTS_A_DAY = 3
const MAX_QUESTIONS_PER_EVENT = 0.02

class Weeks {
  readonly events: string[] = []
  /** In the first group all members add, and in the second only admins. */
  readonly #groups: string[] = []
  #day = 0

  constructor(private readonly club: Club) {}

  async play(): Promise<void> {
    const { club } = this
    await this.#found()
    for (; this.#day < 7 * WEEKS; this.#day++) {
      if (club.random.chance(0.6)) await this.#welcome()
      if (club.random.chance(0.2)) await this.#appoint()
      for (const person of club.people.filter(({ awayUntil }) => awayUntil > 0 && awayUntil === this.#day))
        await this.#event('long absence', person, () => club.visit(person))
      for (let n = 0; n < EVENTS_A_DAY; n++) await club.random.pick(this.#mishaps)!(this.#anybody())
      for (let n = 0; n < 2; n++) await club.visit(this.#anybody())
    }
    // A question can also meet somebody else, and much later.
    for (const person of club.people) for (const device of person.devices) await club.visit(person, undefined, device)
  }

  readonly #newPhone = (person: Person) =>
    this.#event('new phone', person, () => {
      const lost = person.devices.shift()!.deviceId
      const removes = this.club.random.chance(0.7)
      // People take the answer that the app has preselected.
      const remove = (client: Catbird) => client.removeDevice(lost, { retire: true })
      return this.club.visit(person, removes ? remove : undefined, this.club.install(person))
    })

  readonly #secondBrowser = (person: Person) =>
    this.#event('second browser', person, async () => {
      const signsOut = person.devices.length > 1 || this.club.random.chance(0.5)
      await this.club.visit(person, signsOut ? client => client.signOut() : undefined, this.club.install(person))
      if (signsOut) person.devices.pop()
    })

  readonly #goAway = async (person: Person) => {
    if (this.#present.length < 6) return this.#newPhone(person)
    person.awayUntil = this.#day + this.club.random.between(5, 15)
  }

  /** Half of the admins hand over first. Otherwise the server chooses a successor, if that was the last one. */
  readonly #adminLeaves = async (person: Person) => {
    const id = this.club.random.pick(this.#groups)!
    const admin = await this.#adminOf(id)
    if (!admin || this.#members(id).length < 4) return this.#newPhone(person)
    const heir = this.club.random.pick(this.#members(id).filter(other => other !== admin))!
    const handsOver = this.club.random.chance(0.5)
    await this.#event('departing admin', admin, () =>
      this.club.visit(admin, async client => {
        if (handsOver) await client.conversation(id).appoint(heir.did)
        await client.conversation(id).leave()
      }),
    )
    admin.groups.delete(id)
  }

  readonly #mishaps = [
    ...Array<(person: Person) => Promise<void>>(4).fill(this.#newPhone),
    ...Array<(person: Person) => Promise<void>>(3).fill(this.#secondBrowser),
    ...[this.#goAway, this.#goAway, this.#adminLeaves, this.#adminLeaves],
  ]

  async #found(): Promise<void> {
    const { club } = this
    for (let n = 0; n < 7; n++) await club.signUp()
    const [founder, ...others] = club.people
    await club.visit(founder!, async client => {
      for (const add of ['members', 'admins'] as const) {
        const { id } = await client.create({ name: 'Club', members: others.map(({ did }) => did), policy: { add } })
        this.#groups.push(id)
        for (const person of club.people) person.groups.set(id, person === founder)
      }
    })
    for (const person of others) await club.visit(person)
  }

  /** The newcomer accepts at the next visit, which may be weeks later and on another device. */
  async #welcome(): Promise<void> {
    const { club } = this
    const [open, closed] = this.#groups as [string, string]
    const inviters = [club.random.pick(this.#members(open)), club.random.chance(0.5) && (await this.#adminOf(closed))]
    const newcomer = await club.signUp()
    for (const [i, id] of [open, closed].entries()) {
      const inviter = inviters[i]
      if (!inviter) continue
      club.story.push(`${inviter.name} adds ${newcomer.name} to group ${i}`)
      await club.visit(inviter, client => client.conversation(id).add(newcomer.did))
      newcomer.groups.set(id, false)
    }
  }

  async #appoint(): Promise<void> {
    const id = this.club.random.pick(this.#groups)!
    const [admin, heir] = [await this.#adminOf(id), this.club.random.pick(this.#members(id))]
    if (!admin || !heir) return
    this.club.story.push(`${admin.name} appoints ${heir.name}`)
    await this.club.visit(admin, client => client.conversation(id).appoint(heir.did))
  }

  /** Asks a member for an admin who is not away. */
  async #adminOf(id: string): Promise<Person | undefined> {
    const [members, admins] = [this.#members(id), [] as string[]]
    const member = this.club.random.pick(members)
    if (member) await this.club.visit(member, async client => admins.push(...client.conversation(id).info.admins))
    return members.find(({ did }) => admins.includes(did))
  }

  #event(kind: string, { name }: Person, work: () => Promise<void>): Promise<void> {
    this.events.push(kind)
    this.club.story.push(`${name}: ${kind}`)
    return work()
  }

  #members = (id: string) => this.#present.filter(({ groups }) => groups.get(id))
  #anybody = () => this.club.random.pick(this.#present)!

  get #present(): Person[] {
    return this.club.people.filter(({ awayUntil, groups }) => awayUntil <= this.#day && groups.size > 0)
  }
}

test('in the honest weeks of a growing club, at most 2 events in 100 cause a question', long, async t => {
  const club = new Club(new Random(process.env.SEED ?? '1'))
  const weeks = new Weeks(club)
  await weeks.play()
  const { events } = weeks
  const kinds = [...new Set(events)].map(kind => `${kind}: ${events.filter(other => other === kind).length}`)
  t.diagnostic(`${club.questions.length} questions in ${events.length} events (${kinds.join(', ')})`)
  for (const question of club.questions) t.diagnostic(question)
  assert(events.length >= 100)
  const story = club.story.map((step, i) => `${i + 1}. ${step}`)
  assert(club.questions.length <= events.length * MAX_QUESTIONS_PER_EVENT, [...club.questions, ...story].join('\n'))
})
