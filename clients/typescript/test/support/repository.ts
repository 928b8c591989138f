// A simulated PDS's answers about device records.
import type { DeviceRecord } from '@catbird/client'

/** Answers a query about the active account that has `records`, by device id. */
export function answerQuery({ pathname, searchParams }: URL, records: ReadonlyMap<string, DeviceRecord>): Response {
  switch (pathname) {
    case '/xrpc/com.atproto.repo.getRecord': {
      const value = records.get(searchParams.get('rkey') ?? '')
      return value ? Response.json({ value }) : Response.json({ error: 'RecordNotFound' }, { status: 400 })
    }
    case '/xrpc/com.atproto.repo.listRecords': {
      const collection = `at://${accountIn(searchParams)}/blue.catbird.mls.device`
      return Response.json({ records: [...records].map(([rkey, value]) => ({ uri: `${collection}/${rkey}`, value })) })
    }
    case '/xrpc/com.atproto.sync.getRepoStatus':
      return Response.json({ did: accountIn(searchParams), active: true })
    default:
      throw new Error(`unexpected request for ${pathname}`)
  }
}

export const accountIn = (query: URLSearchParams) => query.get('repo') ?? query.get('did') ?? ''
