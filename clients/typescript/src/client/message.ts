import { idOf, meaningOf } from '../content/meaning.js'
import type { Message } from '../model/types.js'
import type { Item } from '../state/snapshot.js'

/** Returns a stored message as messages() yields it. */
export function toMessage(item: Item, convoId: string, index: number): Message {
  const { seq, createdAt, sender, deviceId, data, erased, missedBy, partlyMissedBy } = item
  const { text, order: _order, targetSent: _sent, reactedTo: _to, ...typed } = meaningOf(item)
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
