// Understands the lines between the messages. A sentence that is not listed here counts as false.
import type { Chat, Device, Fact, Truth } from './truth.js'

/** Who looks at a screen, in a visit that began at the time `since`. */
export interface Viewer {
  truth: Truth
  device: Device
  since: number
}

/** What a sentence says about one person. A name is as the screen shows it. */
export interface Claim {
  kinds: Fact['kind'][]
  by?: string
  who?: string
  name?: string
  /** It says that it has happened before the viewer's device signed in, and so claims no place among the messages. */
  isEarlier?: boolean
}

const SENTENCES: [RegExp, ...Fact['kind'][]][] = [
  [/^(?<who>.+) (?:was|were) added(?<earlier> before you signed in here)?$/, 'added'],
  [/^(?<who>.+) (?:is|are) no longer (?:a member|members)$/, 'left', 'removed'],
  [/^(?<by>.+) added (?<who>.+)$/, 'added'],
  [/^(?<by>.+) removed (?<who>.+)$/, 'removed'],
  [/^(?<who>.+) (?:is|are) now an admin$/, 'appointed'],
  [/^(?<who>.+) left$/, 'left'],
  [/^(?<who>.+) (?:has|have) (?:a new device|new devices)$/, 'signedIn'],
]
const RENAMED = /^(?<by>.+) renamed the group to “(?<name>.*)”$/
const TIMER = /^(?<by>.+) (?:set messages to disappear after (?<name>.+)|turned off disappearing messages)$/

export const EARLIER_MESSAGES = 'Messages from before you were added are not shown.'
export const RESTRICTED = 'Only admins can write now'
export const ONLY_SHARED = 'From before you were added, you see only what a member has shared.'
export const WHILE_AWAY = 'Anything written while you were not a member is not shown.'

/** Returns the claims of a line, or nothing if it has an unknown sentence. */
export function claimsOf(line: string): Claim[] | undefined {
  const renamed = RENAMED.exec(line)?.groups
  if (renamed) return [{ kinds: ['renamed'], ...renamed }]
  const timer = TIMER.exec(line)?.groups
  if (timer) return [{ kinds: ['setTimer'], ...timer }]
  const claims: Claim[] = []
  for (const sentence of line.replace(/\.$/, '').split('. ')) {
    const [pattern, ...kinds] = SENTENCES.find(([pattern]) => pattern.test(sentence)) ?? []
    const { by, who, earlier } = pattern?.exec(sentence)?.groups ?? {}
    if (!who) return undefined
    claims.push(...who.split(/,? and |, /).map(who => ({ kinds, by, who, ...(earlier && { isEarlier: true }) })))
  }
  return claims
}

/** Returns the person whom a name means. It may be followed by a handle. */
export function personIn(label: string, { truth, device }: Viewer): string | undefined {
  return /^you$/i.test(label) ? device.person : truth.names.get(label.replace(/ @.*/, ''))
}

/** Returns the facts that make a claim true. */
export function factsFor({ kinds, by, who, name }: Claim, chat: Chat, viewer: Viewer): Fact[] {
  const { truth } = viewer
  const is = (label: string | undefined, person: string) => label === undefined || personIn(label, viewer) === person
  // The app announces a new device in all shared chats, if it has known the account without that device.
  const haveMet = (people: string[], time: number) =>
    truth
      .all('added')
      .some(({ chat, start }) => start < time && people.every(name => truth.members(chat, start + 1).includes(name)))
  if (kinds.includes('signedIn'))
    return truth
      .laterDevices()
      .filter(({ device, start }) => is(who, device.person) && haveMet([device.person, viewer.device.person], start))
  return truth
    .in(chat, 'added', 'left', 'removed', 'appointed', 'renamed', 'setTimer')
    .filter(fact => kinds.includes(fact.kind) && (fact.kind === 'left' || is(by, fact.by)))
    .filter(fact => ('who' in fact ? is(who, fact.who) : fact.name === name))
}

/** Reports whether there were messages before the viewer was first added. */
export function joinedLate(chat: Chat, { truth, device }: Viewer): boolean {
  const added = truth.in(chat, 'added').find(({ who }) => who === device.person)
  return truth.in(chat, 'said').some(({ start }) => start < (added?.start ?? 0))
}

/** The lines that describe the conversation or the device, and when each is true. */
export const REMARKS: Record<string, ((chat: Chat, viewer: Viewer) => boolean) | undefined> = {
  'Messages are end-to-end encrypted.': () => true,
  [RESTRICTED]: (chat, { truth }) => truth.in(chat, 'restricted').length > 0,
  'Looking for messages…': (chat, { truth, device, since }) => truth.isInvited(chat, device.person, since),
  [EARLIER_MESSAGES]: (chat, viewer) => !chat.shares && joinedLate(chat, viewer),
  [ONLY_SHARED]: (chat, viewer) => !!chat.shares && joinedLate(chat, viewer),
  'Some messages here were not shared with you.': (chat, viewer) =>
    !!chat.shares && viewer.truth.in(chat, 'left', 'removed', 'edited').length > 0,
  [WHILE_AWAY]: (chat, { truth, device }) => truth.in(chat, 'left', 'removed').some(({ who }) => who === device.person),
  'Some messages from before you signed in here are not on this device.': (chat, { truth, device, since }) => {
    const history = truth.all('gotHistory').find(fact => fact.device === device && fact.end <= since)
    // A backup has no disappearing messages.
    return truth
      .in(chat, 'said')
      .filter(
        said =>
          !history ||
          (history.backup && (truth.timerOf(said) ?? said.end > history.backup.start) && !truth.mayBeGone(said)),
      )
      .some(said => truth.members(chat, said.start).includes(device.person) && !truth.witnessed(device, chat, said))
  },
  'Some messages from before you signed in here may be missing.': (chat, { truth, device }) =>
    !!chat.shares && truth.in(chat, 'added', 'shared').some(({ who }) => who === device.person),
  'Some messages were sent while this device was out of the conversation.': (chat, { truth, device }) => {
    const first = truth.in(chat, 'left', 'removed', 'cutOff').find(({ who }) => who === device.person)
    return truth
      .in(chat, 'said')
      .some(said => first && said.start > first.start && !truth.witnessed(device, chat, said))
  },
}
