import { idOf, meaningOf, type Meaning } from '../content/meaning.js'
import { pickContent } from '../content/message.js'
import type { Message } from '../model/types.js'
import type { Item } from '../state/snapshot.js'

/** Returns a stored message as messages() yields it. With `edit`, or as a stand-in, it has an edit's content. */
export function toMessage(item: Item, convoId: string, index: number, edit?: Meaning): Message {
  const { seq, createdAt, sender, deviceId, data, erased, missedBy, partlyMissedBy } = item
  const {
    text,
    order: _order,
    targetSent: _sent,
    targetAuthor: _author,
    reactedTo: _to,
    undoes: _mark,
    ...typed
  } = withEdit(meaningOf(item), edit ?? (item.standIn && meaningOf({ ...item, standIn: undefined })))
  const message = {
    index,
    seq,
    createdAt,
    sender,
    deviceId,
    data,
    text,
    id: idOf(item, convoId),
    ...(missedBy && { missedBy }),
    ...(partlyMissedBy && { partlyMissedBy }),
  }
  return erased ? { ...message, text: '', erased } : item.typed ? { ...message, typed } : message
}

function withEdit(first: Meaning, edit?: Meaning): Meaning {
  const { custom: _custom, mentions: _mentions, ...kept } = first
  return edit ? { ...kept, ...pickContent(edit) } : first
}
