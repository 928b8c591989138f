// Tells the kept files which messages have them. Edits repeat the files of the first version, so only that holds them.
import type { Source } from '../content/fold.js'
import { meaningOf } from '../content/meaning.js'
import { uploadsIn, type Upload } from '../files/ref.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import type { Scrollback } from './scrollback.js'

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
