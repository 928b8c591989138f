import type { Api } from './api.js'

const PAGE_SIZE = 100

/** Returns all accounts that the account has blocked. */
export async function listBlocks(api: Pick<Api, 'call'>): Promise<string[]> {
  const dids: string[] = []
  let cursor: string | undefined
  do {
    const page = await api.call('getBlocks', { limit: PAGE_SIZE, cursor })
    dids.push(...page.blocks.map(block => block.did))
    cursor = page.cursor
  } while (cursor)
  return dids
}
