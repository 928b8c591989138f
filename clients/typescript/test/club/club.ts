// A growing club with an honest server. An app is open only during a visit, and every question that it shows is counted.
import { memoryStore, Catbird, type Conversation, type Options } from '@catbird/client'
import type { Random } from '../simulation/random.js'
import { cluster, identity, newDid, until } from '../support/clients.js'

export interface Person {
  name: string
  did: string
  devices: Options[]
  /** The groups to which the person was added, and whether they have accepted. */
  groups: Map<string, boolean>
  awayUntil: number
}

type Deed = (client: Catbird) => Promise<unknown>

const asks = ({ info }: Conversation) =>
  info.status !== 'removed' && (info.unconfirmed !== undefined || info.acceptedElsewhere === true)

export class Club {
  readonly people: Person[] = []
  readonly questions: string[] = []
  readonly story: string[] = []
  #devices = 0

  constructor(readonly random: Random) {}

  /** Returns somebody who has signed in once, and is in no group. */
  async signUp(): Promise<Person> {
    // The server chooses among founders by their DIDs, so their order must be the same in every run.
    const did = newDid().replace(/:\w{3}(?=\w+$)/, `:${String(this.people.length).padStart(3, '0')}`)
    const person = { name: `p${this.people.length}`, did, devices: [], groups: new Map(), awayUntil: 0 }
    this.people.push(person)
    await this.visit(person, undefined, this.install(person))
    return person
  }

  install({ did, devices }: Person): Options {
    const token = () => cluster.token(did)
    const deviceId = `device${this.#devices++}`
    const store = memoryStore()
    const options = { service: cluster.url, did, deviceId, token, store, identity, protection: 'required' as const }
    devices.push(options)
    return options
  }

  /** Opens the app, accepts the invitations, writes in each group, does `deed`, and closes the app. */
  async visit(person: Person, deed?: Deed, device = this.random.pick(person.devices)!): Promise<void> {
    const client = await Catbird.open(device)
    const asked = new Set<string>()
    const note = (chat: Conversation) => {
      if (!asks(chat) || asked.has(chat.id)) return
      asked.add(chat.id)
      const question = JSON.stringify(chat.info.unconfirmed ?? 'Is it yours?')
      const named = this.people.reduce((text, { did, name }) => text.replaceAll(did, name), question)
      this.questions.push(`after step ${this.story.length}, ${person.name} on ${device.deviceId}: ${named}`)
    }
    client.on('error', () => {}) // Lookups report the keys of removed devices.
    client.on('change', note)
    try {
      await Promise.all([...person.groups.keys()].map(id => this.#write(client, person, id)))
      await deed?.(client)
    } finally {
      await client.close()
    }
  }

  async #write(client: Catbird, person: Person, id: string): Promise<void> {
    const isActive = (chat: Conversation) => chat.id === id && chat.info.status === 'active'
    const chat = await until(client, 'change', () => client.conversations().find(isActive))
    if (person.groups.get(id)) await until(client, 'change', () => chat.info.accepted || asks(chat))
    if (!chat.info.accepted) await chat.accept()
    person.groups.set(id, true)
    const stop = client.on('change', changed => {
      if (changed === chat && chat.info.unconfirmed) chat.approve().catch(() => {})
    })
    if (chat.info.unconfirmed) await chat.approve()
    await chat.send('hello').finally(stop)
  }
}
