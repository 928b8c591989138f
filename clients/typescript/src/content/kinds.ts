// The kinds of messages. A new one needs a module like poll.ts, a row in KINDS, and its methods in client/.
import type { Typed } from '../model/types.js'
import type { Kind, Traits, Version } from './kind.js'
import { POLL } from './poll.js'

/** A timeline entry has the state of its kind under the kind's name. */
const KINDS = { poll: POLL }

const TRAITS: Record<Typed['kind'], Traits> = {
  message: { mayBeCopied: true, mayBeShared: true },
  edit: { isSilent: true, mayBeCopied: true, mayBeShared: true },
  reaction: { isSilent: true, mayBeShared: true },
  deletion: { isSilent: true },
  receipt: { isSilent: true },
  timer: { isSilent: true },
  unknown: {},
}

type Kinds = typeof KINDS

export type States = { [Name in keyof Kinds]?: ReturnType<Kinds[Name]['fold']> }
export type Request = Parameters<Kinds[keyof Kinds]['compose']>[0]

/** Returns the kind that content names, whether or not the content is well-formed. */
export function kindOf({ custom }: Pick<Version, 'custom'>): { name: string; kind: Kind } | undefined {
  for (const [name, kind] of Object.entries<Kind>(KINDS)) if (kind.type === custom?.type) return { name, kind }
  return undefined
}

/** Returns the kind and the state of a first version. A malformed one is an ordinary message. */
export function readKind(first: Version): { name: string; kind: Kind; state: unknown } | undefined {
  const found = kindOf(first)
  const state = found?.kind.read(first)
  return found && state !== undefined ? { ...found, state } : undefined
}

export const traitsOf = (content: Version & Pick<Typed, 'kind'>): Traits =>
  (content.kind === 'message' ? readKind(content)?.kind : undefined) ?? TRAITS[content.kind]

/** Reports whether an edit closes a message and keeps all of its text, so that the first version reveals nothing more. */
export const isClosing = (first: Version, edit: Version) => !!readKind(first) && edit.text.startsWith(first.text)
