import { repositoryIdentity, type DeviceRecord, type Identity } from '@catbird/client'
import { randomId } from '../../src/base/bytes.js'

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
          return accounts.find(a => a.did === searchParams.get('repo'))!.#getRecord(searchParams.get('rkey')!)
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

  #getRecord(deviceId: string): Response {
    if (this.pds === 'unreachable') throw new TypeError('the PDS is unreachable')
    if (this.pds === 'deactivated') return Response.json({ error: 'RepoDeactivated' }, { status: 400 })
    const value = this.records.get(deviceId)
    return value ? Response.json({ value }) : Response.json({ error: 'RecordNotFound' }, { status: 400 })
  }
}
