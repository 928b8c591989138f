// Lets clients live at the time of a recording, however long ago that is. The server's clock stays right.
import type { TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Engine } from '@catbird/client'
import { decodeMlsMessage, encodeMlsMessage, getCiphersuiteFromName, getCiphersuiteImpl } from 'ts-mls'
import { signKeyPackage } from 'ts-mls/keyPackage.js'
import { signLeafNodeKeyPackage } from 'ts-mls/leafNode.js'
import Socket from 'ws'
import { shiftClock } from './clients.js'

const TIME = /"\d{4}-\d\d-\d\dT[\d:.]+Z"/g
/** Tests move Date.now, but not this. */
const realNow = () => new Date().getTime()

export class Past {
  readonly #writes: { from: number; to: number; at: number }[] = []
  #agoMs = 0

  /** Runs one request. Whatever the server stamps during it, the clients see with the time `at`. */
  async write<T>(at: number, request: () => Promise<T>): Promise<T> {
    const write = { from: realNow(), to: Infinity, at }
    this.#writes.push(write)
    try {
      return await request()
    } finally {
      write.to = realNow()
      while (realNow() <= write.to) await sleep(1)
    }
  }

  /** For the rest of the test, the clocks go on from `now`: Date.now, and all times that the server sends. */
  enter(t: TestContext, now: number, inner = fetch): void {
    this.#agoMs = realNow() - now
    shiftClock(t, now - Date.now())
    const translate = (json: string) =>
      json.replace(TIME, time => JSON.stringify(new Date(this.#shown(Date.parse(time.slice(1, -1))))))

    const shifting: typeof fetch = async (url, init) => {
      const response = await inner(url, init)
      if (!response.headers.get('content-type')?.includes('json')) return response
      return new Response(translate(await response.text()), response)
    }
    class ShiftingSocket extends Socket {
      constructor(url: string, protocols: string[]) {
        super(url.replace('&calls=true', ''), protocols) // All calls must pass through fetch.
      }
      override emit(event: string, ...args: unknown[]): boolean {
        return super.emit(event, ...(event === 'message' ? [translate(String(args[0])), false] : args))
      }
    }
    const before = { fetch, WebSocket }
    Object.assign(globalThis, { fetch: shifting, WebSocket: ShiftingSocket })
    t.after(() => Object.assign(globalThis, before))
  }

  #shown(time: number): number {
    const [first] = this.#writes
    if (first && time < first.from) return first.at - (first.from - time)
    return this.#writes.find(({ from, to }) => from <= time && time <= to)?.at ?? time - this.#agoMs
  }
}

/** Returns an engine whose key packages never expire. The server would refuse those of the past. */
export function withLastingPackages(engine: Engine): Engine {
  const createKeyPackage: Engine['createKeyPackage'] = async (signer, now) => {
    const created = await engine.createKeyPackage(signer, now)
    const message = decodeMlsMessage(created.message, 0)?.[0]
    if (message?.wireformat !== 'mls_key_package') throw new Error('not a key package')
    const { leafNode: leaf, cipherSuite } = message.keyPackage
    const { signature } = await getCiphersuiteImpl(getCiphersuiteFromName(cipherSuite))
    const lifetime = { ...leaf.lifetime, notAfter: 2n ** 40n }
    const leafNode = await signLeafNodeKeyPackage({ ...leaf, lifetime }, signer.privateKey, signature)
    const keyPackage = await signKeyPackage({ ...message.keyPackage, leafNode }, signer.privateKey, signature)
    return { ...created, message: encodeMlsMessage({ ...message, keyPackage }) }
  }
  return Object.assign(Object.create(engine) as Engine, { createKeyPackage })
}
