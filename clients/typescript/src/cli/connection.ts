// Runs operations in the process that has the store. If there is none, this process opens the store.
import { once } from 'node:events'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Reply } from './holder.js'
import { SOCKET } from './home.js'
import type { Context, Operations, Progress } from './operations.js'
import { toJson, warn } from './terminal.js'

const TIMEOUT_MS = 60_000
const MAX_PAUSE_MS = 200
const UNOPTIMIZED_MS = 3000

type Arguments<N extends keyof Operations> = Operations[N] extends (context: Context, ...args: infer A) => unknown
  ? A
  : never

export interface CallOptions {
  /** The call fails with the code TimedOut after this time without progress. With 0, a running operation has no limit. */
  timeoutMs?: number
  onProgress?: (progress: Progress) => unknown
  signal?: AbortSignal
  /** Leaves out the warnings, which another call of this process prints. */
  isQuiet?: boolean
}

const timedOut = (message: string) => Object.assign(new Error(message), { code: 'TimedOut' })

const errorOf = (failure: NonNullable<Reply['error']>) => Object.assign(new Error(failure.message), failure)
const PAUSED = 'another catbird command has the store, and does not respond. Is it paused?'

interface Holding {
  close(): Promise<void>
}

export class Connection {
  /**
   * With `apart`, a child process opens the store, so that it can serve other commands while this process is paused.
   */
  mode: 'brief' | 'lasting' | 'apart' = 'brief'
  #holder?: Promise<Holding | undefined>
  #isClosed = false

  /** Runs an operation. If the process that runs it ends early, the request is sent again with the current `args`. */
  async call<N extends keyof Operations>(
    name: N,
    args: Arguments<N>,
    { timeoutMs = TIMEOUT_MS, onProgress, signal, isQuiet }: CallOptions = {},
  ): Promise<Awaited<ReturnType<Operations[N]>>> {
    for (let since = performance.now(); performance.now() - since < (timeoutMs || TIMEOUT_MS);) {
      const socket = connect({ path: SOCKET, signal }).setTimeout(timeoutMs)
      socket.once('timeout', () =>
        socket.destroy(timedOut(socket.bytesRead ? `no progress for ${String(timeoutMs / 1000)} seconds` : PAUSED)),
      )
      try {
        for await (const line of createInterface(socket)) {
          const { ready, done, result, error, ...progress } = JSON.parse(line) as Reply
          if (ready) socket.write(`${toJson([name, ...args])}\n`)
          if (done) return result as Awaited<ReturnType<Operations[N]>>
          if (error) throw errorOf(error)
          if (progress.warning && !isQuiet) warn(progress.warning)
          await onProgress?.(progress)
        }
      } catch (error) {
        // A process that is killed can leave half a line.
        if (!(error instanceof SyntaxError) && !('syscall' in (Object(error) as object))) throw error
      } finally {
        if (socket.bytesWritten > 0) since = performance.now()
        socket.destroy()
      }
      signal?.throwIfAborted()
      if (!(await this.#open())) await sleep(Math.random() * MAX_PAUSE_MS)
    }
    throw timedOut(PAUSED)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await (await this.#holder?.catch(() => undefined))?.close()
  }

  /** Tries to open the store. Returns false if another process has the store, or this process already had it. */
  async #open(): Promise<boolean> {
    if (this.#isClosed) await new Promise(() => undefined) // The process is about to exit.
    if (await this.#holder) return false
    this.#holder ??= this.mode === 'apart' ? this.#openApart() : this.#openHere()
    let holder
    try {
      holder = await this.#holder
    } finally {
      if (!holder) this.#holder = undefined
    }
    return holder !== undefined
  }

  /** Imports the library only now, because loading it takes several times as long as a call to another process. */
  async #openHere(): Promise<Holding | undefined> {
    if (this.mode === 'brief') {
      // In a process that ends within seconds, optimizing only adds CPU time: a third for JavaScript, and a sixth for
      // the WebAssembly with which fetch parses HTTP.
      const { setFlagsFromString } = await import('node:v8')
      setFlagsFromString('--no-opt --no-wasm-tier-up --no-wasm-dynamic-tiering')
      void sleep(UNOPTIMIZED_MS, '--opt', { ref: false }).then(setFlagsFromString)
    }
    return (await import('./holder.js')).Holder.open(() => (this.#holder = undefined))
  }

  async #openApart(): Promise<Holding | undefined> {
    const { fork } = await import('node:child_process')
    const child = fork(new URL('cli-keeper.js', import.meta.url), { detached: true, stdio: 'ignore' })
    const exited = once(child, 'exit').then((): [Reply] => {
      this.#holder = undefined
      return [{ error: { message: 'the process that opens the store has ended' } }]
    })
    const [{ result, error }] = await Promise.race([once(child, 'message') as Promise<[Reply]>, exited])
    async function close(): Promise<void> {
      if (child.connected) child.disconnect()
      await exited
    }
    if (result) return { close }
    await close()
    if (error) throw errorOf(error)
    return undefined
  }
}
