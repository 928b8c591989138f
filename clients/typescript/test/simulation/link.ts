import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { inRealTime } from './clock.js'
import type { Random } from './random.js'

/** A request that may have reached the server. `input` is the body or the query. `status` is 0 if it was cut off. */
export type Exchange = { method: string; input: string; status: number; output: string }

/** The network between one device and the cluster. */
export class Link {
  /** A proxy answers some requests with an HTML page. */
  proxyErrors = false
  /** Some responses are lost after the server has handled the request. */
  lossy = false
  #offline = false
  readonly #sockets = new Set<Socket>()
  readonly #relay = createServer(socket => this.#forward(socket))

  constructor(
    private readonly target: URL,
    private readonly random: Random,
    private readonly onResponse: (exchange: Exchange) => void,
  ) {}

  /** Returns the URL that the device uses. Only its WebSocket connects there: requests go through `fetch`. */
  async listen(): Promise<string> {
    await once(this.#relay.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(this.#relay.address() as AddressInfo).port}`
  }

  get offline(): boolean {
    return this.#offline
  }

  set offline(offline: boolean) {
    this.#offline = offline
    if (offline) for (const socket of this.#sockets) socket.destroy()
  }

  close(): void {
    this.offline = true
    this.#relay.close()
  }

  readonly fetch: typeof fetch = (input, init) => inRealTime(() => this.#request(new URL(String(input)), init))

  async #request(url: URL, init?: RequestInit): Promise<Response> {
    if (this.#offline) throw new TypeError('the device is offline')
    if (this.proxyErrors && this.random.chance(0.6)) return this.#errorPage()
    url.port = this.target.port
    const method = url.pathname.split('.').at(-1)!
    const input = init?.body && init.method !== 'PUT' ? await new Response(init.body).text() : url.search
    let response, body
    try {
      response = await fetch(url, init)
      body = Buffer.from(await response.arrayBuffer())
    } finally {
      const isFile = !url.pathname.startsWith('/xrpc/') // Its ciphertext can begin like JSON.
      this.onResponse({
        method,
        input,
        status: body === undefined ? 0 : response!.status,
        output: isFile ? '' : (body?.toString() ?? ''),
      })
    }
    if (this.#offline || (this.lossy && this.random.chance(init?.method === 'POST' ? 0.7 : 0.2))) {
      if (this.random.chance(0.5)) return this.#errorPage()
      throw new TypeError('the response was lost')
    }
    return new Response(response.status === 204 ? null : body, response)
  }

  #errorPage(): Response {
    const status = this.random.pick([200, 400, 403, 404, 502, 504])
    return new Response('<html>Something went wrong</html>', { status, headers: { 'content-type': 'text/html' } })
  }

  #forward(device: Socket): void {
    if (this.#offline) return void device.destroy()
    const server = connect(Number(this.target.port), this.target.hostname)
    for (const [from, to] of [[device, server] as const, [server, device] as const]) {
      this.#sockets.add(from)
      from.on('error', () => {}) // The close event follows.
      from.on('close', () => {
        this.#sockets.delete(from)
        to.destroy()
      })
      from.pipe(to)
    }
  }
}
