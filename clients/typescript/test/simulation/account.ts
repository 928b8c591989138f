import { repositoryIdentity, type DeviceRecord, type Identity } from '@catbird/client'
import { randomId } from '../../src/base/bytes.js'
import { accountIn, answerQuery } from '../support/repository.js'

const DIRECTORY = 'https://plc.example'

/** An account and its simulated PDS. */
export class Account {
  readonly did = `did:plc:${randomId()}`
  /** The device records, by device id. */
  readonly records = new Map<string, DeviceRecord>()
  pds: 'up' | 'unreachable' | 'deactivated' = 'up'

  constructor(readonly name: string) {}

  /** Returns the Identity of this account's devices. It makes no network requests. */
  identity(accounts: Account[]): Identity {
    const options = {
      plcDirectory: DIRECTORY,
      putRecord: async ({ rkey, record }: { rkey: string; record: DeviceRecord }) => this.#writable().set(rkey, record),
      deleteRecord: async ({ rkey }: { rkey: string }) => this.#writable().delete(rkey),
      async fetch(input: unknown) {
        const { origin, pathname, searchParams } = new URL(String(input))
        if (origin !== DIRECTORY)
          return accounts.find(a => a.did === accountIn(searchParams))!.#answer(new URL(String(input)))
        const service = [{ id: '#atproto_pds', serviceEndpoint: 'https://pds.example' }]
        return Response.json({ id: pathname.slice(1), service })
      },
    }
    return repositoryIdentity(options)
  }

  #writable(): Map<string, DeviceRecord> {
    if (this.pds !== 'up') throw new Error(`the PDS is ${this.pds}`)
    return this.records
  }

  #answer(url: URL): Response {
    if (this.pds === 'unreachable') throw new TypeError('the PDS is unreachable')
    if (this.pds === 'deactivated') return Response.json({ error: 'RepoDeactivated' }, { status: 400 })
    return answerQuery(url, this.records)
  }
}
