import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { cluster, methodOf } from './clients.js'

/** A recorded request that has changed the server. `content` is in base64. */
export interface Write {
  did: string
  method: string
  body: string
  upload?: { id: string; content: string }
}

interface Upload {
  id: string
  url: string
  headers: { name: string; value: string }[]
}

/** Repeats recorded requests. The server assigns new upload ids, so the clients must use its fetch. */
export class Repeater {
  /** What the server has in place of each recorded text. */
  readonly replacements = new Map<string, string>()
  readonly #fetch = fetch

  async repeat({ did, method, body, upload }: Write): Promise<void> {
    const output = await this.#post(did, method, this.#toServer(body))
    if (!upload) return
    const { id, url, headers } = JSON.parse(output) as Upload
    this.replacements.set(upload.id, id)
    const response = await this.#fetch(new URL(url, cluster.url), {
      method: 'PUT',
      headers: Object.fromEntries(headers.map(({ name, value }) => [name, value])),
      body: Buffer.from(upload.content, 'base64'),
    })
    assert(response.ok)
  }

  readonly fetch: typeof fetch = async (url, init) => {
    const body = typeof init?.body === 'string' ? this.#toServer(init.body) : init?.body
    const response = await this.#fetch(this.#toServer(new Request(url).url), { ...init, body })
    if (!['getBackups', 'getUpdates', 'getLinks'].includes(methodOf(url) ?? '') || !response.ok) return response
    const text = [...this.replacements].reduce((result, [old, id]) => result.replaceAll(id, old), await response.text())
    return Response.json(JSON.parse(text))
  }

  #toServer(text: string): string {
    return [...this.replacements].reduce((result, [old, id]) => result.replaceAll(old, id), text)
  }

  async #post(did: string, method: string, body: string): Promise<string> {
    for (let renewals = 0; ; renewals++) {
      const init = { method: 'POST', headers: { authorization: `Bearer ${await cluster.token(did)}` }, body }
      const response = await this.#fetch(`${cluster.url}/xrpc/blue.catbird.mls.${method}`, init)
      const output = await response.text()
      if (response.ok) return output
      // A sign-out revokes the tokens of its second.
      assert(output.includes('"ExpiredToken"') && renewals < 3, `${method}: ${output}`)
      await sleep(1000 - (Date.now() % 1000))
    }
  }
}
