// Messages that a client of release 0.2 has stored. It kept neither their id nor whether they are typed.
import { idOf, type Raw } from './meaning.js'
import { decodeContent, namesAuthor } from './mimi.js'

/** Every typed message starts with the heads of an array of seven and of its salt. */
const TYPED_START = [0x87, 0x50]

/** Marks such a message as typed if its content names its sender and its conversation. */
export function withType<M extends Raw>(message: M, convoId: string): M {
  const { id, typed, data, sender } = message
  if (id !== undefined || typed || TYPED_START.some((byte, i) => data[i] !== byte)) return message
  try {
    return namesAuthor(decodeContent(data), sender, convoId)
      ? { ...message, typed: true, messageId: undefined }
      : message
  } catch {
    return message // The bytes are the app's own.
  }
}

/** Returns the id that a message has on a device where release 0.2 has stored it. */
export const legacyId = (sender: string, createdAt: string, convoId: string) =>
  idOf({ sender, createdAt, data: new Uint8Array() }, convoId)

/** Releases 0.4 to 0.7 have marked the messages of plain conversations that may have a legacyId() on other devices. */
export const mayHaveLegacyId = (message: object) => 'plain' in message
