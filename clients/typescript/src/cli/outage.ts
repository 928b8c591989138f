// Notices that the server cannot be reached, and reports that to the commands that run.
import { setTimeout as sleep } from 'node:timers/promises'
import { CatbirdError, type Catbird } from '@catbird/client'
import type { Context, Operations } from './operations.js'

const RETRY_MS = 1000
const WAITS = 'waiting for it'

/** What these operations do during an outage, which all others wait out. With '', the outage is not reported. */
const MEANWHILE: Partial<Record<keyof Operations, string>> = {
  chats: 'using the stored chats',
  find: 'using the stored chats',
  save: 'using the stored chats',
  tail: 'new messages appear when it is back',
  hold: 'messages wait in the outbox',
  enqueue: '',
  check: '',
}

export class Outage {
  #isDown = false
  readonly #listeners = new Set<() => void>()

  constructor(
    private readonly me: Catbird,
    private readonly service: string,
  ) {
    me.on('error', ({ code }) => {
      if (code === 'NetworkError' && !me.online) this.#set(true)
    })
    me.on('online', online => {
      if (online) this.#set(false)
    })
  }

  /** Reports the start and the end of each outage until the operation's connection closes. */
  watch(name: keyof Operations, { signal, report }: Pick<Context, 'signal' | 'report'>): void {
    const meanwhile = MEANWHILE[name] ?? WAITS
    if (!meanwhile) return
    const server = `the server at ${this.service}`
    const listener = () =>
      void report({ warning: this.#isDown ? `cannot reach ${server}: ${meanwhile}` : `${server} is back` })
    this.#onChange(signal, listener)
    if (!this.#isDown) return
    listener()
    this.me.reconnect() // The client's own next attempt can be half a minute away.
  }

  /** Catches up with the server. During an outage, it waits or returns false at once, depending on the operation. */
  async catchUp(name: keyof Operations, signal: AbortSignal): Promise<boolean> {
    const waits = !(name in MEANWHILE)
    // The client itself reports a failure only after several attempts.
    const down = new Promise<void>(resolve => {
      if (!waits) this.#onChange(signal, resolve)
    })
    while (waits || !this.#isDown) {
      try {
        await Promise.race([this.me.catchUp(), down])
        if (this.me.online) this.#set(false) // Once the chats are listed, catchUp() also succeeds offline.
        break
      } catch (error) {
        if (!(error instanceof CatbirdError && error.temporary)) throw error
        this.#set(true)
        if (waits) await sleep(RETRY_MS, undefined, { signal })
      }
    }
    return !this.#isDown
  }

  #onChange(signal: AbortSignal, listener: () => void): void {
    this.#listeners.add(listener)
    signal.addEventListener('abort', () => this.#listeners.delete(listener))
  }

  #set(isDown: boolean): void {
    if (this.#isDown === isDown) return
    this.#isDown = isDown
    for (const listener of this.#listeners) listener()
  }
}
