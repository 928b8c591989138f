import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { DevServer } from './dev.js'
import { Deferred } from '../../src/base/async.js'

/** The three nodes and the page of `make chat`, on free ports. */
export class Cluster extends DevServer {
  /** Clients resolve this when they make progress. Restarts wait for it, so that they cannot starve a slow machine. */
  progress = new Deferred()

  private constructor(
    url: string,
    readonly close: () => Promise<void>,
  ) {
    super(url)
  }

  /** Starts a cluster with its own database. `settings` are environment variables of the server. It serves `files`. */
  static async start(settings: Record<string, string> = {}, nodes = 3, files = 'build'): Promise<Cluster> {
    const args = [`--chat=${files}`, '--chat-port=0', '--port=0', '--internal-port=0', '--test-controls']
    args.push(`--nodes=${nodes}`, ...Object.entries(settings).map(([name, value]) => `--set=${name}=${value}`))
    const child = spawn(process.env.DEMO ?? '../../bin/demo', args, { stdio: ['ignore', 'pipe', 'inherit'] })
    const exited = once(child, 'exit')
    process.once('exit', () => child.kill())
    process.once('SIGTERM', () => process.exit(1)) // The test runner's timeout must not leave the nodes running.
    const close = async () => {
      child.kill()
      const [code] = await exited
      if (code !== 0) throw new Error(`the cluster exited with ${code}`) // for example, after a data race
    }
    for await (const line of createInterface(child.stdout)) {
      const url = /http:\S+/.exec(line)?.[0]
      if (url) return new Cluster(url, close)
    }
    throw new Error('the cluster did not start')
  }

  /** Copies the database while the nodes run, and returns the name of the copy. */
  async backup(): Promise<string> {
    return (await this.request('POST', 'backup')).text()
  }

  /** Stops all nodes, replaces the database with a backup, and starts them. A backup can be restored repeatedly. */
  async restore(backup: string): Promise<void> {
    await this.request('POST', `restore?${new URLSearchParams({ backup })}`)
  }

  /** Restarts the nodes with further settings. */
  async configure(settings: Record<string, string>): Promise<void> {
    await this.request('POST', `configure?${String(new URLSearchParams(settings))}`)
  }

  /** Ends the retention of a conversation's application messages and their files, up to and including `upToSeq`. */
  async expire(convoId: string, upToSeq: number): Promise<void> {
    await this.request('POST', `expire?${new URLSearchParams({ convo: convoId, seq: String(upToSeq) })}`)
  }

  /** Makes a closed device look as if it was last seen `days` ago. */
  async age(did: string, device: string, days: number): Promise<void> {
    await this.request('POST', `age?${new URLSearchParams({ did, device, days: String(days) })}`)
  }

  /** Bans an account for good. */
  async ban(did: string): Promise<void> {
    await this.request('POST', `ban?${new URLSearchParams({ did })}`)
  }

  async unban(did: string): Promise<void> {
    await this.request('POST', `unban?${new URLSearchParams({ did })}`)
  }

  /** Restarts the nodes in turn, alternating kill and stop, until `work` is done. Returns the number of restarts. */
  async whileRestarting(work: () => Promise<unknown>): Promise<number> {
    let done = false
    let restarts = 0
    const working = work().finally(() => (done = true))
    const restart = async () => {
      for (; !done; restarts++) {
        const node = `dev-${(restarts % 3) + 1}`
        await this.control(node, restarts % 2 ? 'stop' : 'kill')
        await this.control(node, 'start')
        this.progress = new Deferred()
        await Promise.race([this.progress.promise, working])
      }
    }
    await Promise.all([restart(), working])
    return restarts
  }

  /** Calls the API directly, as a faulty or hostile client would. */
  async call<T>(did: string, method: string, input: object): Promise<T> {
    const isQuery = /^(get|list)/.test(method)
    const url = `${this.url}/xrpc/blue.catbird.mls.${method}?${isQuery ? new URLSearchParams({ ...input }) : ''}`
    const body = isQuery ? undefined : JSON.stringify({ ...input, idempotencyKey: crypto.randomUUID() })
    for (let renewals = 0; ;) {
      const headers = { authorization: `Bearer ${await this.token(did)}` }
      const response = await fetch(url, { method: isQuery ? 'GET' : 'POST', headers, body })
      const text = await response.text()
      if (response.ok) return JSON.parse(text)
      // A sign-out or an erasure may have revoked the tokens of this second.
      if (text.includes('"ExpiredToken"') && renewals++ < 3) await sleep(1000 - (Date.now() % 1000))
      else if (response.status <= 500) throw new Error(`${method}: ${text}`)
    }
  }
}
