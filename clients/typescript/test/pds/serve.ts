// The child process of Network: a PLC directory, two PDSes and a handle resolver. Node runs this file as it is.
// No AppView, relay or mail server is configured.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener, type Server } from 'node:http'
import { createRequire } from 'node:module'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'

interface Keypair {
  did(): string
  export(): Promise<Uint8Array>
}

interface PlcData {
  verificationMethods: Record<string, string>
}

interface Sqlite {
  prepare(statement: string): { run(values: object): unknown }
  close(): void
}

/** The parts of the reference PDS that this file uses. */
interface Pds {
  app: RequestListener
  ctx: {
    cfg: { lexicon: { didAuthority?: string } }
    oauthProvider: { clientManager: { loopbackMetadata: (clientId: string) => object } }
    sequencer: { start(): Promise<void> }
    accountManager: {
      getAccount(handle: string): Promise<{ did: string } | null>
      createEmailToken(did: string, purpose: string): Promise<string>
    }
    actorStore: { getLocation(did: string): Promise<{ keyLocation: string }> }
    plcClient: { updateData(did: string, signer: Keypair, change: (last: PlcData) => PlcData): Promise<void> }
    plcRotationKey: Keypair
  }
}

const [installation, data, adminPassword] = process.argv.slice(2) as [string, string, string]
const require = createRequire(join(installation, 'package.json'))
const { Secp256k1Keypair } = require('@atproto/crypto') as {
  Secp256k1Keypair: { create(options: { exportable: true }): Promise<Keypair> }
}
const { PDS } = require('@atproto/pds') as { PDS: { fromEnv(env: object): Promise<Pds> } }
const { PlcServer, Database } = require('@did-plc/server') as {
  PlcServer: { create(options: { db: unknown }): { app: RequestListener } }
  Database: { mock(): unknown }
}

const SqliteFile = require('better-sqlite3') as new (file: string) => Sqlite

function update(file: string, statement: string, values: object): void {
  const database = new SqliteFile(join(data, file))
  database.prepare(statement).run(values)
  database.close()
}

async function listen(server: Server, port = 0): Promise<number> {
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

const urlOf = (port: number) => `http://localhost:${port}`

const requests = { pds: 0, refused: 0, directory: 0, resolver: 0 }

const counting =
  (name: keyof typeof requests, app: RequestListener): RequestListener =>
  (request, response) => {
    requests[name]++
    response.once('finish', () => (requests.refused += Number(response.statusCode === 429)))
    app(request, response)
  }

async function startPds(plcUrl: string) {
  const server = createServer()
  const port = await listen(server)
  const dataDirectory = join(data, `pds-${port}`)
  mkdirSync(dataDirectory)
  const { app, ctx } = await PDS.fromEnv({
    port,
    dataDirectory,
    adminPassword,
    hostname: 'localhost',
    serviceDid: `did:web:localhost%3A${port}`,
    devMode: true,
    blobstoreDiskLocation: join(dataDirectory, 'blobs'),
    didPlcUrl: plcUrl,
    crawlers: [],
    ...(JSON.parse(process.env.RATE_LIMITS ?? '{}') as object),
    inviteRequired: false,
    jwtSecret: randomBytes(32).toString('hex'),
    plcRotationKeyK256PrivateKeyHex: randomBytes(32).toString('hex'),
  })
  await ctx.sequencer.start()
  return { server: server.on('request', counting('pds', app)), port, ctx }
}

const plcUrl = urlOf(await listen(createServer(counting('directory', PlcServer.create({ db: Database.mock() }).app))))
const hosts = [await startPds(plcUrl), await startPds(plcUrl)] as const

/** Takes the place of DNS: answers com.atproto.identity.resolveHandle for the active accounts of both PDSes. */
const resolver = createServer(async (request, response) => {
  const headers = {
    'content-type': 'application/json',
    'access-control-allow-origin': '*',
    'access-control-allow-headers': '*',
  }
  if (request.method === 'OPTIONS') return void response.writeHead(204, headers).end()
  requests.resolver++
  const handle = new URLSearchParams(request.url?.split('?')[1]).get('handle')?.toLowerCase() ?? ''
  const accounts = await Promise.all(hosts.map(({ ctx }) => ctx.accountManager.getAccount(handle)))
  const did = accounts.find(Boolean)?.did
  const body = did ? { did } : { error: 'HandleNotFound', message: 'Unable to resolve handle' }
  response.writeHead(did ? 200 : 400, headers).end(JSON.stringify(body))
})

/** What a PDS's operator can do, and what its mail would contain. */
const controls = {
  /** Returns how many requests each service has received, and how many were refused with 429. */
  requests: () => Promise.resolve(requests),
  async stop(pds: 0 | 1) {
    const closed = once(hosts[pds].server.close(), 'close')
    hosts[pds].server.closeAllConnections()
    await closed
  },
  start: (pds: 0 | 1) => listen(hosts[pds].server, hosts[pds].port),
  emailToken: (pds: 0 | 1, did: string, purpose: 'delete_account' | 'plc_operation') =>
    hosts[pds].ctx.accountManager.createEmailToken(did, purpose),
  async rotateSigningKey(pds: 0 | 1, did: string) {
    const { actorStore, plcClient, plcRotationKey } = hosts[pds].ctx
    const key = await Secp256k1Keypair.create({ exportable: true })
    writeFileSync((await actorStore.getLocation(did)).keyLocation, await key.export())
    await plcClient.updateData(did, plcRotationKey, last => ({
      ...last,
      verificationMethods: { ...last.verificationMethods, atproto: key.did() },
    }))
  },
  /** An app on loopback has no metadata of its own, and would always get refresh tokens. */
  async setGrantTypes(types: string[]) {
    for (const { clientManager } of hosts.map(({ ctx }) => ctx.oauthProvider)) {
      const { loopbackMetadata } = clientManager
      clientManager.loopbackMetadata = clientId => ({ ...loopbackMetadata(clientId), grant_types: types })
    }
  },
  /** Moves an account's OAuth sessions and logins at its PDS, and its devices and sessions at Catbird, into the past. */
  async age(pds: 0 | 1, did: string, days: number) {
    const accounts = `pds-${hosts[pds].port}/account.sqlite`
    const earlier = (...columns: string[]) =>
      columns.map(name => `${name} = strftime('%Y-%m-%dT%H:%M:%fZ', ${name}, '-${days} days')`).join(', ')
    update(accounts, `UPDATE token SET ${earlier('createdAt', 'updatedAt', 'expiresAt')} WHERE did = @did`, { did })
    update(accounts, `UPDATE account_device SET ${earlier('createdAt', 'updatedAt')} WHERE did = @did`, { did })
    for (const [table, column] of Object.entries({
      catbird_devices: 'last_seen_at',
      catbird_access_tokens: 'expires_at',
    }))
      update('catbird/catbird.db', `UPDATE ${table} SET ${column} = ${column} - ${days * 86_400e6} WHERE did = @did`, {
        did,
      })
  },
  /** WebKit keeps no Secure cookie from http://localhost, and the sign-in page needs its cookies. */
  async sendPlainCookies(pds: 0 | 1) {
    hosts[pds].server.prependListener('request', (_, response) => {
      const setHeader = response.setHeader.bind(response)
      const plain = (cookie: unknown) => String(cookie).replace(/; Secure/i, '')
      response.setHeader = (name, value) =>
        setHeader(name, /^set-cookie$/i.test(name) ? [value].flat().map(plain) : value)
    })
  },
  /** Has the effect of PDS_LEXICON_AUTHORITY_DID, for an account that does not exist when the PDSes start. */
  async setLexiconAuthority(did: string) {
    for (const { ctx } of hosts) ctx.cfg.lexicon.didAuthority = did
  },
}
export type Controls = typeof controls

process.on('message', async ({ id, name, args }: { id: number; name: keyof Controls; args: unknown[] }) => {
  try {
    process.send?.({ id, result: await Reflect.apply(controls[name], undefined, args) })
  } catch (error) {
    process.send?.({ id, error: String(error) })
  }
})
process.on('disconnect', () => process.exit())

const addresses = {
  plcUrl,
  pdsUrls: [urlOf(hosts[0].port), urlOf(hosts[1].port)] as const,
  handleResolver: urlOf(await listen(resolver)),
}
export type Addresses = typeof addresses
process.send?.({ id: 0, result: addresses })
