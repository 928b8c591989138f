/** A message of an invitation. Nothing proves who has written it, so show it as not verified. */
export interface UnverifiedMessage {
  id: string
  /** When the server received it. */
  at: string
  /** The start of its latest version. */
  text: string
  /** The number of its files, which are available after accept(). */
  files: number
  edited: boolean
  expiresAt?: string
}

/** What the other account of a direct invitation has written. */
export interface InvitationPreview {
  messages: UnverifiedMessage[]
  /** Whether there may be further messages. */
  more: boolean
}

export interface Previewed extends InvitationPreview {
  /** The end of the log, and the server's time. */
  lastSeq: number
  now: number
}
