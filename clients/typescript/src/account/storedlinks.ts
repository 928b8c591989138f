// What a device stores about invitation links.
import type { OpenedRecord } from '../protection/joinlink.js'
import type { Records } from '../store/store.js'

export const LINKS_KEY = 'links'

/** Each entry has a public link key in base64, and is kept until the link has expired. */
export interface StoredLinks {
  made: { key: string; until: number; convoId: string; secret: string }[]
  /** The server can list a link again after it was turned off. */
  off: { key: string; until: number }[]
  asked: Asked[]
}

/** A request of this device. The server has no names, and its word does not show that the user has asked. */
export interface Asked {
  key: string
  until: number
  name: string
  /** Missing unless the server has returned a valid record. */
  record?: Pick<OpenedRecord, 'convoId' | 'expiresAt' | 'by' | 'admins'>
  /** Set once the server no longer lists the request, and so cannot tell. */
  outcome?: 'answered' | 'ended'
}

export const readLinks = async (records: Records): Promise<StoredLinks> =>
  (await records.get<StoredLinks>(LINKS_KEY)) ?? { made: [], off: [], asked: [] }
