import type { Context } from '../account/context.js'
import { fromBase64 } from '../base/bytes.js'
import type { Deleter } from '../content/fold.js'
import { openNotice } from '../protection/notice.js'

const MAX_PAGES = 1000

/**
 * Returns who has stored a deletion notice for each of these typed messages. Only somebody who has received such a
 * message knows its id, so the signers need no lookup.
 */
export async function deletersOf(
  { api, engine }: Pick<Context, 'api' | 'engine'>,
  convoId: string,
  ids: string[],
): Promise<Map<string, Deleter[]>> {
  const deleters = new Map(ids.map(id => [id, [] as Deleter[]]))
  for (let pages = 0, cursor: string | undefined; pages === 0 || (cursor && pages < MAX_PAGES); pages++) {
    const page = await api.call('getNotices', { convoId, kind: 'deletion', cursor }, 1)
    for (const { sender, admin, notice: bytes } of page.notices) {
      const notice = openNotice(engine, { convoId, did: sender, kind: 'deletion' }, fromBase64(bytes))?.notice
      if (notice?.kind === 'deletion') deleters.get(notice.target)?.push({ sender, byAdmin: admin })
    }
    cursor = page.cursor
  }
  return deleters
}
