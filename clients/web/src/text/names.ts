// The one way to name a person, for screens and notifications.
import { findMentions, type MessageContent, type Person } from '@catbird/client'
import { isolate } from './text.js'

interface Doubts {
  /** Stands in for a handle that is not known. */
  standIn: string
  /** Another person's name may look the same. */
  hasTwin?: boolean
  /** The user is about to trust the person, or does not know them. */
  withHandle?: boolean
}

/** Returns the display name, with the handle if there is any doubt, because anybody can choose any name. */
export function wordName({ handle, displayName }: Person, { standIn, hasTwin, withHandle }: Doubts): string {
  if (!displayName) return handle ?? standIn
  // A long name is cut off at its end, so the handle, which distinguishes look-alike names, comes first.
  if (hasTwin) return `${handle ?? standIn} (${isolate(displayName)})`
  return withHandle ? `${isolate(displayName)} (${handle ? `@${handle}` : standIn})` : displayName
}

export type Mentioning = Partial<Pick<MessageContent, 'text' | 'mentions'>>

/** Replaces the handles that a message mentions by names. It leaves those of people whom `personOf` does not know. */
export function withNames<T extends Mentioning>(
  content: T,
  personOf: (did: string) => Person | undefined,
  nameOf: (person: Person) => string,
): T {
  const people = content.mentions?.flatMap(did => personOf(did) ?? []) ?? []
  if (people.length === 0) return content
  let { text = '' } = content
  for (const { did, start, end } of findMentions(text, people).reverse()) {
    const person = people.find(one => one.did === did)
    if (person) text = `${text.slice(0, start)}@${isolate(nameOf(person))}${text.slice(end)}`
  }
  return { ...content, text }
}
