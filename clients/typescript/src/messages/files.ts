// Tells the kept files which messages have them. Edits repeat the files of the first version, so only that holds them.
import type { Source } from '../content/fold.js'
import { meaningOf } from '../content/meaning.js'
import { uploadsIn, type Upload } from '../files/ref.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import type { Scrollback } from './scrollback.js'

const BATCH = 64

type Place = Pick<Source, 'position' | 'offset'>

const holderAt = ({ position, offset }: Place) => [position, offset ?? []].flat().join('.')

function uploadsOf(item: Pick<Item, 'data' | 'typed' | 'erased'> | undefined, convoId: string): Upload[] {
  if (!item?.typed || item.erased) return []
  const { kind, files } = meaningOf({ ...item, createdAt: '' })
  return kind === 'message' ? uploadsIn(files, convoId) : []
}

export async function holdFiles({ files }: Scrollback, uploads: Upload[], place: Place): Promise<void> {
  for (const upload of uploads) await files.hold(upload, holderAt(place))
}

/** Must be called before the content is erased. */
export async function releaseFiles({ id, files, contents }: Scrollback, place: Place): Promise<void> {
  if (!(await files.hasAny(id))) return
  for (const upload of uploadsOf(await contents.read(place), id)) await files.release(upload, holderAt(place))
}

/** The index must have all messages of the snapshot. */
export function noteUnsentFiles({ id, files }: Scrollback, { outbox, failed }: Snapshot): Promise<void> {
  const uploads = [...outbox, ...failed].flatMap(change =>
    change.kind === 'send' && change.typed?.attachments ? uploadsOf({ data: change.data, typed: true }, id) : [],
  )
  return files.noteUnsent(id, uploads)
}

/** Takes up some of the messages that release 0.3 has indexed, newest first. Reports whether it has them all. */
export async function holdEarlierFiles(scrollback: Scrollback): Promise<boolean> {
  const { id, contents, rows } = scrollback
  const { unheld, cleared, imports } = rows.progress
  const start = cleared?.position ?? 0
  if (!unheld || (unheld.position <= start && unheld.page <= imports.first)) return true
  const hold = (item: Item | undefined, place: Place) => holdFiles(scrollback, uploadsOf(item, id), place)
  if (unheld.position > start) {
    for (const end = Math.max(start, unheld.position - BATCH); unheld.position > end; unheld.position--) {
      const place = { position: unheld.position - 1 }
      await hold(await contents.read(place), place)
    }
  } else {
    const position = unheld.page - 1
    for (const [offset, item] of (await contents.imported(position)).entries()) await hold(item, { position, offset })
    unheld.page--
  }
  scrollback.noteProgress()
  return false
}
