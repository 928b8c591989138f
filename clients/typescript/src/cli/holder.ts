// Only one process, the holder, can open the store. It runs the operations of all commands, which use a socket.
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { CatbirdError, type Catbird } from '@catbird/client'
import { openDevice } from './device.js'
import { readSettings, SOCKET } from './home.js'
import { operations, type Context, type Operations, type Progress } from './operations.js'
import { Outage } from './outage.js'
import { Refused } from './refused.js'
import { toJson, warn } from './terminal.js'

/** How long a holder whose own command is done still serves other commands. They then open the store themselves. */
const LINGER_MS = 5000

/**
 * On each connection, the holder sends a greeting, the command sends one request, and the holder sends replies until a
 * result or an error. Each is a line of JSON. Without the greeting, a paused holder would later run requests that their
 * commands have already reported as failed.
 */
export type Request = [name: keyof Operations, ...args: unknown[]]
export type Reply = Progress & {
  ready?: true
  done?: true
  result?: unknown
  error?: { code?: string; message: string }
}

export class Holder {
  readonly #server = createServer(socket => {
    this.#accept(socket)
  })
  readonly #sockets = new Set<Socket>()
  /** The connections whose operation never ends. */
  readonly #watchers = new Set<Socket>()
  readonly #refused: Refused

  private constructor(
    private readonly me: Catbird,
    private readonly outage: Outage,
    onFailure: () => void,
  ) {
    this.#refused = new Refused(me, warning => {
      this.#warn(warning)
    })
    me.on('error', (error, chat) => {
      if (error.temporary && error.code === 'QuotaExceeded')
        this.#warn(`messages wait in the outbox, because ${error.message}`, this.#sockets)
      if (error.temporary) return
      if (error.code !== 'ConvoReplaced') this.#warn(error.message)
      if (chat) this.#refused.review(chat)
    })
    me.on('gap', (chat, { reason }) => {
      this.#warn(`messages of ${chat.id} are missing (${reason})`)
    })
    const check = () => {
      for (const socket of this.#sockets) this.#refuseIfSignedOut(socket)
    }
    me.on('signedOut', check)
    me.on('deviceRemoved', check)
    me.on('close', error => {
      for (const socket of this.#sockets) fail(socket, error)
      if (error.code === 'Closed') return
      this.#server.close()
      onFailure()
    })
  }

  /** Returns undefined if another process has the store. After `onFailure`, the store is free to be opened again. */
  static async open(onFailure: () => void): Promise<Holder | undefined> {
    const settings = readSettings()
    const me = await openDevice(settings).catch((error: unknown) => {
      if (!(error instanceof CatbirdError && error.code === 'StoreLocked')) throw error
    })
    if (!me) return undefined
    const holder = new Holder(me, new Outage(me, settings.service), onFailure)
    rmSync(SOCKET, { force: true }) // A process that was killed leaves its socket file behind.
    try {
      await holder.#refused.start()
      await once(holder.#server.listen(SOCKET), 'listening')
    } catch (error) {
      await me.close()
      throw error
    }
    return holder
  }

  async close(): Promise<void> {
    const closed = once(this.#server.close(), 'close')
    for (const socket of this.#watchers) socket.destroy()
    await Promise.race([closed.then(() => this.#refused.settled()), sleep(LINGER_MS, undefined, { ref: false })])
    for (const socket of this.#sockets) socket.destroy()
    // `info.unsent` lags while a conversation imports shared history. A client that has closed itself cannot count.
    const unsent = await this.me.countUnsent().catch(() => 0)
    await this.me.close()
    if (unsent > 0 && !this.me.deviceRemoved)
      warn(`unsent messages in the outbox: ${String(unsent)}. To send them, run catbird serve`)
  }

  #accept(socket: Socket): void {
    const gone = new AbortController()
    this.#sockets.add(socket)
    socket.once('close', () => {
      gone.abort()
      this.#sockets.delete(socket)
      this.#watchers.delete(socket)
    })
    const lines = createInterface(socket).on('error', () => socket.destroy())
    socket.write(encode({ ready: true }))
    lines.once('line', line => {
      this.#run(socket, line, gone.signal).then(
        result => socket.end(encode({ done: true, result })),
        (error: unknown) => {
          fail(socket, error)
        },
      )
    })
  }

  async #run(socket: Socket, line: string, signal: AbortSignal): Promise<unknown> {
    const [name, ...args] = JSON.parse(line) as Request
    if (!Object.hasOwn(operations, name)) throw new Error('another version of catbird is running: restart it')
    if (name === 'tail' || name === 'hold') this.#watchers.add(socket)
    if (this.#refuseIfSignedOut(socket)) return undefined
    const report = (progress: Progress) =>
      new Promise<void>(resolve => {
        if (!socket.writable) resolve()
        else
          socket.write(encode(progress), () => {
            resolve()
          })
      })
    const catchUp = () => this.outage.catchUp(name, signal)
    const context: Context = { me: this.me, signal, report, catchUp, refused: this.#refused }
    this.outage.watch(name, context)
    const all: Record<Request[0], (context: Context, ...args: never[]) => unknown> = operations
    return await all[name](context, ...(args as never[]))
  }

  #refuseIfSignedOut(socket: Socket): boolean {
    const { deviceRemoved, signedOut } = this.me
    if (deviceRemoved) fail(socket, new Error('this device was removed: run catbird logout, and then catbird login'))
    else if (signedOut) fail(socket, new Error('the server no longer accepts this device: run catbird login'))
    return deviceRemoved || signedOut
  }

  #warn(warning: string, sockets = this.#watchers): void {
    for (const socket of sockets) if (socket.writable && !socket.writableNeedDrain) socket.write(encode({ warning }))
  }
}

/** toJson() also escapes U+2028, at which the reader would end the line. */
const encode = (reply: Reply) => `${toJson(reply)}\n`

export function failureOf(error: unknown): NonNullable<Reply['error']> {
  const { code, message = String(error) } = Object(error) as Partial<CatbirdError>
  return { code, message: code === 'QueueFull' ? 'the outbox of the chat is full' : message }
}

function fail(socket: Socket, error: unknown): void {
  if (socket.writable) socket.end(encode({ error: failureOf(error) }))
}
