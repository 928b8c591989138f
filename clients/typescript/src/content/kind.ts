// What a kind of message declares. kinds.ts lists the kinds.
import type { MessageContent, MessageSummary } from '../model/types.js'
import type { Logged } from './order.js'

export type Version = Pick<MessageContent, 'text' | 'custom'>

/** How a message travels. */
export interface Traits {
  /** It causes no unread count and no push. */
  isSilent?: true
  /** Its author may send it again for a member's new device. */
  mayBeCopied?: true
  /** It gets a proof, so that members can share it with newcomers. */
  mayBeShared?: true
  /** Until it is closed, it goes before the newest messages in a share. */
  goesFirst?: true
}

/** What a device has of a message besides its first version. */
export interface Thread {
  reactions?: { emoji?: string; sender: string; source: Logged }[]
  /** When each account last withdrew a choice. */
  withdrawn?: Record<string, string>
  /** The first edit. `by` is set if an admin has sent it in the author's place. */
  closing?: Version & Logged & { by?: string }
  /** It is empty if the members are unknown. */
  members: string[]
}

/** Who asks for a change, and what their device has. */
export interface Composer extends Thread {
  self: string
  text: string
  /** Set if the device has all reactions. The server had them by the time `asOf`, whatever their senders state. */
  complete?: { asOf?: string }
}

/** A change of the account's reactions, or the closing. */
export type Step = { kind: 'react' | 'unreact'; emoji: string } | ({ kind: 'close' } & Version)

/**
 * A message with custom content, whose state follows from its first version and its reactions. Its first edit closes it.
 * A client that does not know the kind shows the text, the reactions and the edit. All methods are pure.
 */
export interface Kind<State = unknown, Request = unknown> extends Traits {
  /** The type of its custom content. */
  type: string
  /** Returns the state of a first version, or undefined if that is malformed. */
  read(first: Version): State | undefined
  fold(state: State, thread: Thread): State
  /** Returns the steps for what the user asks of an open message. It throws InvalidRequest if the request does not fit. */
  compose(request: Request, state: State, composer: Composer): Step[]
  /** Returns what a summary of the latest version adds. */
  summarize(latest: Version): Partial<MessageSummary>
  /** Returns the reactions of which the account's later choice overrules this one. By default, only the same emoji. */
  rivalsOf?(state: State, emoji: string): string[]
}
