// The accounts and devices of a run with a dishonest server.
import { setTimeout as sleep } from 'node:timers/promises'
import { memoryStore, type Catbird, type Options, type Protection, type Signer } from '@catbird/client'
import { equal, fromUtf8, toBase64 } from '../../src/base/bytes.js'
import type { DeviceKey } from '../../src/mls/engine.js'
import { minus } from '../../src/protection/extension.js'
import { Account } from '../simulation/account.js'
import { Clock } from '../simulation/clock.js'
import { Random } from '../simulation/random.js'
import { withTrees } from '../support/trees.js'
import { Adversary, engine } from './adversary.js'
import { Judge } from './judge.js'
import { tick } from './logs.js'
import { Peer, Server } from './server.js'
import { witnessed, type Witness } from './witness.js'

const POLL_MS = 10
const QUIET_POLLS = 3
/** Lies can make a device repeat its requests for ever. */
const MAX_REQUESTS_PER_STEP = 150

export interface Device {
  label: string
  peer: Peer
  signer: Signer
  client: Catbird
  clock: Clock
  judgeOf(convoId: string): Judge
}

export class World {
  readonly random: Random
  readonly server = new Server()
  readonly adversary = new Adversary()
  readonly alice = new Account('alice')
  readonly bob = new Account('bob')
  readonly erin = new Account('erin')
  /** The server has the keys of Carol, who is a member at first, and of Mallory, whom no honest user adds. */
  readonly carol = new Account('carol')
  readonly mallory = new Account('mallory')
  readonly accounts = [this.alice, this.bob, this.erin, this.carol, this.mallory]
  readonly devices: Device[] = []
  /** The genuine keys of the corrupt accounts. */
  readonly corrupt: Signer[] = []
  /** When each text was written, and who may read each of its encryptions. */
  readonly texts = new Map<string, { writtenAt: number; readers: (() => Set<string>)[] }>()
  /** The texts of the server: who has signed each, and whether the devices that have decrypted it may show it. */
  readonly planted = new Map<string, { signer: Signer; verdicts: Map<Device['judgeOf'], (() => boolean)[]> }>()
  readonly trace: string[] = []
  readonly #keys: DeviceKey[] = []
  #service = ''
  #working = 0

  constructor(
    seed: number,
    private readonly Client: typeof Catbird,
  ) {
    this.random = new Random(`dishonest/${seed}`)
  }

  async start(): Promise<void> {
    this.#service = await this.server.listen()
    for (const account of [this.carol, this.mallory]) {
      const signer = await this.#createSigner(account, 'laptop')
      const peer = new Peer(account.did, signer.deviceId)
      await account.identity(this.accounts).publish!(signer)
      peer.publish(toBase64(await this.adversary.createKeyPackage(signer)), true)
      this.server.peers.push(peer)
      this.corrupt.push(signer)
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.devices.map(({ client }) => client.close()))
    this.server.close()
  }

  nameOf = (did: string | undefined) => this.accounts.find(account => account.did === did)?.name ?? 'nobody'
  isCorrupt = (did: string) => this.corrupt.some(signer => signer.did === did)
  isGenuine = (key: DeviceKey) => this.#keys.some(k => k.did === key.did && equal(k.signatureKey, key.signatureKey))

  /** `prepare` can give the server its lies before the device first connects. */
  async install(
    account: Account,
    protection: Protection,
    prepare?: (peer: Peer) => unknown,
    more?: Partial<Options>,
  ): Promise<Device> {
    const { did } = account
    const signer = await this.#createSigner(account, `device${this.devices.length}`)
    const judges = new Map<string, Judge>()
    const judgeOf = (id: string) => judges.get(id) ?? judges.set(id, new Judge(did)).get(id)!
    const peer = new Peer(did, signer.deviceId, judgeOf)
    this.server.peers.push(peer)
    await prepare?.(peer)
    const clock = new Clock()
    const options = {
      service: this.#service,
      did,
      deviceId: signer.deviceId,
      protection,
      token: async () => 'token',
      fetch: this.server.fetchFor(peer),
      store: memoryStore(),
      identity: account.identity(this.accounts),
      engine: { ...witnessed(withTrees(engine), did, this.#witness(judgeOf)), createSigner: async () => signer },
      ...more,
    }
    const client = await clock.run(() => this.Client.open(options))
    client.on('error', () => {}) // Devices report many of the lies.
    const device = { label: `${account.name}${this.devices.length}`, signer, peer, client, clock, judgeOf }
    this.devices.push(device)
    return device
  }

  /** Waits until the devices have nothing to do at the moment. No verdict depends on that. */
  async settle(): Promise<void> {
    const { server } = this
    const limit = server.requests + MAX_REQUESTS_PER_STEP
    for (let quiet = 0; quiet < QUIET_POLLS && server.requests < limit;) {
      const { requests } = server
      await sleep(POLL_MS)
      quiet = this.#working === 0 && requests === server.requests ? quiet + 1 : 0
    }
  }

  async #createSigner({ did }: Account, deviceId: string): Promise<Signer> {
    const signer = await engine.createSigner(did, deviceId)
    this.#keys.push(signer)
    return signer
  }

  #witness(judgeOf: Device['judgeOf']): Witness {
    return {
      processed: (convoId, commit, { signer, before, after }) =>
        judgeOf(convoId).learn({
          kind: 'commit',
          signer: signer && this.isGenuine(signer) ? signer.did : undefined,
          added: minus(after, before),
          removed: minus(before, after),
          at: this.server.seen.get(toBase64(commit))?.at ?? tick(),
        }),
      encrypts: (convoId, data) => {
        const text = fromUtf8(data) // A typed message has its text among other fields.
        const { writtenAt, readers } = this.texts.get(text) ?? [...this.texts].find(([part]) => text.includes(part))![1]
        readers.push(judgeOf(convoId).encrypts(writtenAt))
      },
      decrypts: (convoId, data, isProtected) => {
        const { signer, verdicts } = this.planted.get(fromUtf8(data)) ?? {}
        if (!signer || !this.isGenuine(signer)) return
        verdicts?.set(judgeOf, [...(verdicts.get(judgeOf) ?? []), judgeOf(convoId).decrypts(signer.did, isProtected)])
      },
      joins: (convoId, signer, members) => {
        if (signer && this.isGenuine(signer)) judgeOf(convoId).welcomes.push({ signer: signer.did, members })
      },
      busy: work => {
        this.#working++
        return work.finally(() => this.#working--)
      },
    }
  }
}
