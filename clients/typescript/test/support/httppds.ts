// A simulated PLC directory and PDS over HTTP, for other processes.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import type { DeviceRecord } from '@catbird/client'
import type { Cluster } from './cluster.js'
import { accountIn, answerQuery } from './repository.js'

export const PASSWORD = 'abcd-efgh-ijkl-mnop'

/** Every account has this handle. */
export const handleOf = (did: string) => `${did.slice('did:plc:'.length)}.test`

/** Returns the URL of both, and the arguments of `catbird login` for an account there. */
export async function startPds(cluster: Cluster, recordsOf: (did: string) => Map<string, DeviceRecord>) {
  async function answer(url: URL, did: string, body: string): Promise<Response> {
    const input = JSON.parse(body || '{}') as {
      identifier: string
      password: string
      rkey: string
      record: DeviceRecord
    }
    const id = decodeURIComponent(url.pathname.slice(1))
    if (id.startsWith('did:plc:')) {
      const service = [{ id: '#atproto_pds', serviceEndpoint: origin }]
      return Response.json({ id, alsoKnownAs: [`at://${handleOf(id)}`], service })
    }
    switch (url.pathname.split('.').at(-1)) {
      case 'resolveHandle': {
        const [, name] = /^([0-9a-f]+)\.test$/.exec(url.searchParams.get('handle') ?? '') ?? []
        return name
          ? Response.json({ did: `did:plc:${name}` })
          : Response.json({ error: 'HandleNotFound' }, { status: 400 })
      }
      case 'createSession':
        if (input.password === PASSWORD) return Response.json({ accessJwt: input.identifier })
        return Response.json({ message: 'Invalid identifier or password' }, { status: 401 })
      case 'getServiceAuth':
        return Response.json({ token: await cluster.token(did) })
      case 'putRecord':
        recordsOf(did).set(input.rkey, input.record)
        return Response.json({})
      default:
        return answerQuery(url, recordsOf(accountIn(url.searchParams)))
    }
  }
  const server = createServer((request, response) => {
    const did = request.headers.authorization?.replace('Bearer ', '') ?? ''
    void text(request)
      .then(body => answer(new URL(request.url ?? '', origin), did, body))
      .catch((error: unknown) => new Response(String(error), { status: 500 }))
      .then(async result => response.writeHead(result.status).end(await result.text()))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const origin = `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`
  const network = ['--pds', origin, '--plc', origin, '--allow-private']
  const service = ['--service', cluster.url, '--service-did', 'did:web:chat.example.org']
  return {
    url: origin,
    login: (did: string) => ['login', `@${handleOf(did)}`, ...service, ...network],
    close() {
      server.close().closeAllConnections()
    },
  }
}
