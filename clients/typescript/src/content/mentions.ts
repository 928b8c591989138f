// Who a message calls on. Only the extension counts: to an earlier client, and without it, `@handle` is just text.
import { CatbirdError } from '../base/errors.js'
import { checkDid } from '../model/input.js'
import type { Person } from '../model/person.js'
import type { MessageContent } from '../model/types.js'
import type { Content } from './mimi.js'

const EXTENSION = 'blue.catbird.mentions'
/** The number of mentions in one message. */
export const MAX_MENTIONS = 20
/** It is no part of an email address or a path. A handle is read to its end, so @bob.test.evil is not @bob.test. */
const HANDLE = /(?<![a-z\d/@=])[@＠]([a-z\d](?:[a-z\d]|-{1,9}(?=[a-z\d])|\.(?=[a-z\d])){0,253})/gi

/** The place of `@handle` in a text. */
export interface Mention {
  did: string
  start: number
  end: number
}

export function checkMentions(value: unknown): string[] {
  if (Array.isArray(value) && value.length <= MAX_MENTIONS) return [...new Set(value.map(did => checkDid(did)))]
  throw new CatbirdError('InvalidRequest', `mentions must be a list of at most ${String(MAX_MENTIONS)} DIDs`)
}

export const withMentions = (dids: string[], extensions: Content['extensions']): Content['extensions'] =>
  dids.length > 0 ? new Map(extensions).set(EXTENSION, dids) : extensions

/** A malformed list mentions nobody. */
export function mentionsOf({ extensions }: Content): Pick<MessageContent, 'mentions'> {
  try {
    return extensions.has(EXTENSION) ? { mentions: checkMentions(extensions.get(EXTENSION)) } : {}
  } catch {
    return {}
  }
}

/** Returns where a text has the handles of these people. To show a message, pass only those in its `mentions`. */
export function findMentions(text: string, people: Person[]): Mention[] {
  const dids = new Map(people.map(({ did, handle }) => [handle?.toLowerCase(), did]))
  return [...(dids.size > 0 ? text.matchAll(HANDLE) : [])].flatMap(({ 0: typed, 1: handle = '', index: start }) => {
    const did = dids.get(handle.toLowerCase())
    return did === undefined ? [] : [{ did, start, end: start + typed.length }]
  })
}

/** Reports whether a message lists the person, and its text shows that. Only such a message may ring through a mute. */
export const showsMention = ({ text, mentions }: Pick<MessageContent, 'text' | 'mentions'>, person: Person): boolean =>
  mentions?.includes(person.did) === true && findMentions(text, [person]).length > 0
