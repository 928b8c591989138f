// A machine on loopback that installs the release archive, and Pebble as its certificate authority.
import assert from 'node:assert/strict'
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage } from 'node:http'
import { get, type RequestOptions } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { TLSSocket } from 'node:tls'
import { promisify } from 'node:util'
import { root } from '../../../typescript/test/pds/installation.js'
import { freePort } from '../../../typescript/test/pds/network.js'

/** The PDS refuses OAuth clients below .test. No public name ends in .internal either. */
export const DOMAIN = 'chat.catbird.internal'
const CERTIFICATE_SECONDS = 45
const PATIENCE_MS = 2 * Number(process.env.PATIENCE ?? 60_000)

export const directory = mkdtempSync(join(tmpdir(), 'catbird-host-'))
const children: ChildProcess[] = []
process.once('exit', () => {
  for (const child of children) child.kill('SIGKILL')
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 })
})

/** A running program and its output. */
export class Program {
  output = ''
  running = true
  private readonly events = new EventEmitter()
  readonly child: ChildProcess
  private readonly ended: Promise<unknown[]>

  constructor(path: string, args: string[], env: Record<string, string>) {
    this.child = spawn(path, args, { env, cwd: directory })
    this.ended = once(this.child, 'close')
    children.push(this.child)
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.on('data', data => {
        this.output += data
        this.events.emit('change')
      })
    this.child.once('close', () => {
      this.running = false
      this.events.emit('change')
    })
  }

  /** Waits until the output after the offset `from` matches. */
  async logs(pattern: RegExp, from = 0): Promise<void> {
    const signal = AbortSignal.timeout(PATIENCE_MS)
    while (!pattern.test(this.output.slice(from))) {
      assert.ok(this.running && !signal.aborted, `no ${pattern} in:\n${this.output}`)
      await once(this.events, 'change', { signal }).catch(() => undefined)
    }
  }

  /** Returns the exit code. */
  async stop(): Promise<unknown> {
    this.child.kill()
    return (await this.ended)[0]
  }
}

/** Requests a path on a loopback port. `certificate` is that of the server. */
export async function request(port: number, path: string, options: RequestOptions) {
  const call = get({
    host: '127.0.0.1',
    port,
    path,
    agent: false,
    signal: AbortSignal.timeout(PATIENCE_MS),
    ...options,
  })
  const [response] = (await once(call, 'response')) as [IncomingMessage]
  const certificate = (response.socket as TLSSocket).getPeerX509Certificate()!
  return { status: response.statusCode, headers: response.headers, certificate, body: await buffer(response) }
}

export type Pebble = Awaited<ReturnType<typeof startPebble>>

/** Starts Pebble, which verifies every domain on these two ports of 127.0.0.1. */
export async function startPebble(httpPort: number, tlsPort: number) {
  const tools = execFileSync('sh', [join(root, 'tools/pebble.sh')], { encoding: 'utf8' }).trim()
  const [api, management, dns, dnsManagement] = await Promise.all([freePort(), freePort(), freePort(), freePort()])
  const config = {
    listenAddress: `127.0.0.1:${api}`,
    managementListenAddress: `127.0.0.1:${management}`,
    certificate: join(tools, 'cert.pem'),
    privateKey: join(tools, 'key.pem'),
    httpPort,
    tlsPort,
    keyAlgorithm: 'ecdsa',
    retryAfter: { authz: 1, order: 1 },
    profiles: { default: { validityPeriod: CERTIFICATE_SECONDS } },
  }
  writeFileSync(join(directory, 'pebble.json'), JSON.stringify({ pebble: config }))
  const dnsserver = `-dnsserver=127.0.0.1:${dns}`
  const off = ['http01', 'https01', 'doh', 'tlsalpn01', 'defaultIPv6'].map(name => `-${name}=`)
  const names = new Program(
    join(tools, 'pebble-challtestsrv'),
    [dnsserver, `-management=127.0.0.1:${dnsManagement}`, ...off],
    {},
  )
  const pebble = new Program(join(tools, 'pebble'), ['-strict', '-config=pebble.json', dnsserver], {
    PEBBLE_VA_NOSLEEP: '1',
    PEBBLE_AUTHZREUSE: '0',
  })
  await Promise.all([names.logs(/Starting management server/), pebble.logs(/ACME directory available/)])
  const apiRoot = join(tools, 'pebble.minica.pem')
  const download = async (path: string, tries = 100): Promise<Buffer> => {
    const response = await request(management, path, { ca: readFileSync(apiRoot) }).catch((error: unknown) => {
      if (tries === 0) throw error
    })
    return response?.body ?? sleep(100).then(() => download(path, tries - 1)) // It logs before it listens.
  }
  return {
    url: `https://127.0.0.1:${api}/dir`,
    apiRoot,
    root: await download('/roots/0'),
    intermediate: await download('/intermediates/0'),
    stop: () => Promise.all([pebble.stop(), names.stop()]),
  }
}

/** Unpacks the archive in dist/, and returns its folder. */
function unpack(): string {
  const name = readdirSync(join(root, 'dist')).find(file => /^catbird_.*\.tar\.gz$/.test(file))
  assert.ok(name, 'run make test STEP=host')
  execFileSync('tar', ['-xzf', join(root, 'dist', name), '-C', directory])
  return join(directory, name.replace('.tar.gz', ''))
}

const release = unpack()
export const installed = (path: string) => join(directory, 'machine', path)
export const SETTINGS = installed('etc/catbird/catbird.env')
export const DATA_DIR = installed('var/lib/private/catbird')

/** Takes the place of systemd. Its commands `systemctl` and `journalctl` call this process. */
export class Systemd {
  server?: Program
  private readonly commands = join(directory, 'commands')
  private readonly listener = createServer((request, response) => {
    void this.run(request.url!.slice(1).split(',')).then(output => response.end(output))
  })

  constructor(private readonly pebble: Pebble) {}

  async listen(): Promise<void> {
    await once(this.listener.listen(0, '127.0.0.1'), 'listening')
    const url = `http://127.0.0.1:${(this.listener.address() as AddressInfo).port}/`
    const script = `#!${process.execPath}
      fetch('${url}' + process.argv.slice(2)).then(response => response.text()).then(text => {
        if (text === 'inactive') process.exitCode = 3
        else process.stdout.write(text)
      })`
    mkdirSync(this.commands)
    for (const name of ['systemctl', 'journalctl']) writeFileSync(join(this.commands, name), script, { mode: 0o755 })
  }

  /** Only the server's unit does anything. make test STEP=systemd tests the others. */
  private async run([verb = '', ...args]: string[]): Promise<string> {
    if (verb.startsWith('--unit=')) return this.server?.output ?? ''
    if (args.at(-1) !== 'catbird-server') return ''
    if (verb === 'stop') await this.server?.stop()
    if (verb === 'start') this.start()
    if (verb === 'show') return String(this.server?.running ? this.server.child.pid : 0)
    return verb === 'is-active' && !this.server?.running ? 'inactive' : ''
  }

  /** Starts the installed server with the installed settings, and `more`. Pebble stands for Let's Encrypt. */
  start(more: Record<string, string> = {}): Program {
    const lines = [...readFileSync(SETTINGS, 'utf8').matchAll(/^(\w+)=(.*)$/gm)]
    return (this.server = new Program(installed('usr/local/bin/catbird-server'), ['serve'], {
      ...Object.fromEntries(lines.map(([, name, value]) => [name!, value!])),
      DATA_DIR,
      SSL_CERT_FILE: this.pebble.apiRoot,
      ACME_CA: this.pebble.url,
      ...more,
    }))
  }

  /** Runs the release's script, and returns its output. `answers` is what the operator types. */
  async install(args: string[], answers = '', maxFileBlocks = 'unlimited'): Promise<string> {
    const env = { PATH: `${this.commands}:${process.env.PATH}`, DESTDIR: installed('') }
    const command = `ulimit -c 0 && ulimit -f ${maxFileBlocks} && sh deploy/install.sh "$@"`
    const script = promisify(execFile)('sh', ['-c', command, 'sh', ...args], { cwd: release, env })
    script.child.stdin?.end(answers)
    return (await script).stdout
  }

  async close(): Promise<void> {
    await Promise.all([this.server?.stop(), once(this.listener.close(), 'close')])
  }
}
