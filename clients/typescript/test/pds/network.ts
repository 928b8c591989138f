// A PLC directory, two reference PDSes and a Catbird server, on free loopback ports.
//
// The first start installs the PDS into .tools/pds. To share one installation between clones, set PDS_INSTALL to
// another directory. The server is bin/catbird-server (make build), or CATBIRD_SERVER.
// Importing this module confines the process to loopback.
import './loopback.js'
import { execFile, execFileSync, fork, spawn, type ChildProcess } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { on, once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { Page } from 'playwright-core'
import { install, installation, load, root, sources } from './installation.js'
import type { Addresses, Controls } from './serve.js'

const TIMEOUT_MS = 120_000
const PERMISSION_SET = join(root, 'lexicons/blue/catbird/mls/authChat.json')

/** The argument that confines Chromium to loopback. */
export const LOOPBACK_ONLY = '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1'

/** The parts of AtpAgent of @atproto/api that tests use. */
export interface AtpAgent {
  readonly did: string
  fetchHandler(path: string, init: RequestInit): Promise<Response>
  call<T>(method: string, params?: object, input?: unknown, options?: object): Promise<{ data: T }>
  createAccount(input: object, options?: object): Promise<unknown>
  login(input: { identifier: string; password: string }): Promise<unknown>
}

export interface Account {
  agent: AtpAgent
  did: string
  handle: string
  password: string
  /** The index of the account's PDS in pdsUrls. */
  pds: 0 | 1
}

export interface NetworkOptions {
  /** Environment variables of the Catbird server. */
  settings?: Record<string, string>
  /**
   * The method of the service's DID. Default: web. The permission set needs plc: when the reference PDS expands a
   * set, it decodes the %3A before the port of a did:web, and then refuses that audience.
   */
  didMethod?: 'web' | 'plc'
  /** Settings of the PDSes, which have no rate limits by default. */
  rateLimits?: { rateLimitsEnabled: true; rateLimitBypassIps?: string[] }
  /** The test runs the server itself. The PDSes reach its domain on this loopback port, and trust this authority. */
  hosted?: { domain: string; port: number; rootFile: string }
}

export class Network {
  plcUrl = ''
  pdsUrls: readonly [string, string] = ['', '']
  /** Answers com.atproto.identity.resolveHandle for both PDSes. */
  handleResolver = ''
  service = ''
  serviceDid = ''
  /** The password of the user admin at both PDSes. */
  readonly adminPassword = randomBytes(16).toString('hex')

  /** It is deleted when the network ends. */
  readonly directory = mkdtempSync(join(tmpdir(), 'catbird-pds-'))
  private readonly children: ChildProcess[] = []
  private readonly failed = new AbortController()
  private readonly names = new Map<string, number>()
  private lastCall = 0
  private env: Record<string, string> = {}

  /** Resolves with the reason once one of the processes has ended. */
  readonly failure = once(this.failed.signal, 'abort').then(() => this.failed.signal.reason as Error)

  static async start({ settings = {}, didMethod = 'web', hosted, rateLimits }: NetworkOptions = {}): Promise<Network> {
    install()
    const network = new Network()
    process.once('exit', network.discard).once('SIGTERM', exit).once('SIGHUP', exit)
    try {
      await network.startPdses(hosted, rateLimits)
      if (hosted) return network
      const operator = await network.createAccount('catbird-operator')
      await network.publishPermissionSet(operator)
      await network.startCatbird(settings, didMethod === 'plc' ? operator : undefined)
      return network
    } catch (error) {
      await network.close()
      throw error
    }
  }

  /** The options of openWithAgent for this network. */
  get options() {
    return {
      service: this.service,
      serviceDid: this.serviceDid.startsWith('did:plc:') ? this.serviceDid : undefined, // A did:web is discovered.
      plcDirectory: this.plcUrl,
      handleResolver: this.handleResolver,
      allowLocalhost: true,
    }
  }

  /** Returns an agent that is not signed in. */
  newAgent(pds: 0 | 1): AtpAgent {
    const { AtpAgent } = load<{ AtpAgent: new (options: { service: string }) => AtpAgent }>('@atproto/api')
    return new AtpAgent({ service: this.pdsUrls[pds] })
  }

  /** Creates an account and signs in. The handles for the name alice are alice.test, alice2.test, and so on. */
  async createAccount(name: string, pds: 0 | 1 = 0): Promise<Account> {
    const count = (this.names.get(name) ?? 0) + 1
    this.names.set(name, count)
    const handle = `${name}${count > 1 ? count : ''}.test`
    const password = randomBytes(8).toString('hex')
    const agent = this.newAgent(pds)
    await agent.createAccount({ handle, password, email: `${handle}@mail.test` })
    return { agent, did: agent.did, handle, password, pds }
  }

  /** Runs one of the controls of serve.ts. */
  async control<K extends keyof Controls>(name: K, ...args: Parameters<Controls[K]>) {
    const id = ++this.lastCall
    this.children[0]?.send({ id, name, args })
    return this.reply<Awaited<ReturnType<Controls[K]>>>(id)
  }

  /** Runs catbirdctl as the host of the service does, and returns its output. */
  async ctl(...args: string[]): Promise<string> {
    return (await promisify(execFile)(join(root, 'bin/catbirdctl'), args, { env: this.env, signal: this.deadline() }))
      .stdout
  }

  /** Stops all processes and deletes their data. */
  async close(): Promise<void> {
    const running = this.children.filter(child => child.pid && child.exitCode === null && !child.signalCode)
    await Promise.all(running.map(child => child.kill('SIGKILL') && once(child, 'exit')))
    process.off('exit', this.discard).off('SIGTERM', exit).off('SIGHUP', exit)
    this.discard()
  }

  private readonly discard = () => {
    for (const child of this.children) child.kill('SIGKILL')
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 })
  }

  private deadline(): AbortSignal {
    return AbortSignal.any([this.failed.signal, AbortSignal.timeout(TIMEOUT_MS)])
  }

  private async reply<T>(id: number): Promise<T> {
    for await (const [message] of on(this.children[0]!, 'message', { signal: this.deadline() })) {
      const reply = message as { id: number; result: T; error?: string }
      if (reply.id !== id) continue
      if (reply.error) throw new Error(reply.error)
      return reply.result
    }
    throw new Error('the PDSes did not reply')
  }

  private supervise(name: string, child: ChildProcess): void {
    this.children.push(child)
    child.once('error', error => this.failed.abort(error))
    child.once('exit', (code, signal) => {
      this.failed.abort(new Error(`${name} exited with ${code ?? signal}`))
    })
  }

  private async startPdses(hosted: NetworkOptions['hosted'], rateLimits = {}): Promise<void> {
    const child = fork(join(sources, 'serve.ts'), [installation, this.directory, this.adminPassword], {
      execArgv: ['--no-warnings', '--import', join(sources, 'loopback.ts')],
      env: {
        RATE_LIMITS: JSON.stringify(rateLimits),
        LOG_ENABLED: process.env.PDS_LOG ? 'true' : 'false',
        ...(hosted && { LOOPBACK_DOMAIN: `${hosted.domain}:${hosted.port}`, NODE_EXTRA_CA_CERTS: hosted.rootFile }),
      },
    })
    this.supervise('the PDS process', child)
    Object.assign(this, await this.reply<Addresses>(0))
  }

  /** The service has the DID of `account`, or else a did:web. */
  private async startCatbird(settings: Record<string, string>, account?: Account): Promise<void> {
    const program = process.env.CATBIRD_SERVER ?? join(root, 'bin/catbird-server')
    // An older server would ask the public PLC directory.
    if (!existsSync(program) || !execFileSync(program, ['serve', '--help']).includes('PLC_URL')) {
      throw new Error(`${program} is missing or outdated: run make build`)
    }
    const [port, internalPort] = await Promise.all([freePort(), freePort()])
    this.service = `http://localhost:${port}`
    this.serviceDid = account?.did ?? `did:web:localhost%3A${port}`
    if (account) await this.publishService(account)
    this.env = {
      SERVER_HOST: '127.0.0.1',
      SERVER_PORT: String(port),
      INTERNAL_PORT: String(internalPort),
      DATA_DIR: join(this.directory, 'catbird'),
      PUBLIC_URL: this.service,
      SERVICE_DID: this.serviceDid,
      PLC_URL: this.plcUrl,
      APP_HANDLE_RESOLVER: this.handleResolver,
      ALLOW_PRIVATE_PDS: 'true',
      CORS_ORIGINS: '*',
      LOG_LEVEL: 'error',
      ...settings,
    }
    this.supervise(
      'catbird-server',
      spawn(program, ['serve'], { env: this.env, stdio: ['ignore', 'inherit', 'inherit'] }),
    )
    const signal = this.deadline()
    const isReady = () => fetch(`${this.service}/health/ready`, { signal }).then(response => response.ok)
    while (!(await isReady().catch(() => signal.throwIfAborted()))) await delay(50)
  }

  /** Adds the service's URL to the DID document of an account. */
  private async publishService({ agent, did, pds }: Account): Promise<void> {
    const services = {
      atproto_pds: { type: 'AtprotoPersonalDataServer', endpoint: this.pdsUrls[pds] },
      catbird_mls: { type: 'CatbirdDeliveryService', endpoint: this.service },
    }
    const token = await this.control('emailToken', pds, did, 'plc_operation')
    const { data } = await agent.call('com.atproto.identity.signPlcOperation', {}, { token, services })
    await agent.call('com.atproto.identity.submitPlcOperation', {}, data)
  }

  /** Publishes the permission set in a repository, as the owner of its domain does, and points the PDSes at it. */
  private async publishPermissionSet({ agent, did }: Account): Promise<void> {
    const lexicon = JSON.parse(readFileSync(PERMISSION_SET, 'utf8')) as { id: string }
    const collection = 'com.atproto.lexicon.schema'
    const record = { $type: collection, ...lexicon }
    await agent.call('com.atproto.repo.putRecord', {}, { repo: did, collection, rkey: lexicon.id, record })
    await this.control('setLexiconAuthority', did)
  }
}

/** Runs the exit handlers, so that a test runner's timeout leaves no process behind. */
function exit(): never {
  process.exit(1)
}

export async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}

/** Signs in and consents on the PDS's pages, once the page shows them. Returns the text of the consent page. */
export async function approveOAuth(page: Page, password: string): Promise<string> {
  const field = page.locator('input[type=password]')
  const authorize = page.getByRole('button', { name: /^(authorize|accept)$/i })
  await field.or(authorize).first().waitFor()
  if (await field.isVisible()) {
    await field.fill(password)
    await field.press('Enter')
  }
  await authorize.waitFor()
  const text = await page.innerText('body')
  await authorize.click()
  return text
}
