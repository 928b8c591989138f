// Compares the messages and lines of a conversation with the truth.
import { deletionsIn, falseIn, staleIn } from './amendments.js'
import type { Finding } from './judge.js'
import {
  claimsOf,
  EARLIER_MESSAGES,
  RESTRICTED,
  factsFor,
  joinedLate,
  ONLY_SHARED,
  personIn,
  REMARKS,
  WHILE_AWAY,
  type Viewer,
} from './lines.js'
import type { Entry } from './screen.js'
import { labelOf, type Chat, type Fact, type Said } from './truth.js'

export interface Reading {
  faults: Finding[]
  /** The entries with a name that means nobody. It may be a placeholder while the name loads. */
  unnamed: string[]
  /** What is out of date about the messages. */
  stale: string[]
  /** The facts that are shown in full, and the remarks. */
  shown: Set<Fact | string>
  /** The people for whom a message can be sent again. */
  offered: Map<Said, string[]>
}

export function readTimeline(entries: Entry[], chat: Chat, viewer: Viewer): Reading {
  const { truth, device } = viewer
  const reading: Reading = { faults: [], unnamed: [], stale: [], shown: new Set(), offered: new Map() }
  const said = new Map(truth.in(chat, 'said').flatMap(fact => truth.versionsOf(fact).map(text => [text, fact])))
  let deletions = truth.in(chat, 'deleted').length
  const messages = entries.map(entry => (entry.kind === 'message' ? said.get(labelOf(entry)) : undefined))
  const hadImported = (original: Fact, copy: Fact) =>
    truth
      .all('gotHistory')
      .some(
        got =>
          got.device === device &&
          got.end < copy.start &&
          original.end < (got.backup ?? got).start &&
          truth.witnessed(got.from, chat, original),
      )
  // A copy stands where it has arrived.
  const places = messages.map(fact =>
    !fact || truth.witnessed(device, chat, fact)
      ? fact
      : (truth.about(fact, 'sentAgain').find(copy => truth.witnessed(device, chat, copy) && !hadImported(fact, copy)) ??
        fact),
  )
  const fail = (kind: Finding['kind'], detail: string) => void reading.faults.push({ kind, detail })

  function readMessage(entry: Entry & { kind: 'message' }, i: number) {
    const [fact, label, sender] = [messages[i], labelOf(entry), personIn(entry.sender, viewer)]
    deletions -= deletionsIn(label)
    if (deletionsIn(label) > 0 && deletions >= 0) return
    if (!fact) return fail('false line', `nobody wrote: ${label}`)
    if (messages.indexOf(fact) < i) return fail('doubled line', label)
    const place = places[i] ?? fact
    const { sharedBy } = entry
    const sharers = truth.sharesOf(device.person, fact).map(({ by }) => by)
    if (!sharedBy && !truth.members(chat, place.start).includes(device.person))
      return fail('false line', `for others: ${label}`)
    if (sharedBy && !sharers.some(by => by === (personIn(sharedBy, viewer) ?? by)))
      return fail('false line', `not shared by ${sharedBy}: ${label}`)
    if (places.slice(0, i).some(other => other && other.start > place.end)) fail('false line', `too late: ${label}`)
    if (!sender) reading.unnamed.push(`${entry.sender}: ${label}`)
    else if (sender !== fact.by) fail('false line', `${entry.sender} did not write: ${label}`)
    for (const what of falseIn(entry, fact, viewer)) fail('false line', `${label}: ${what}`)
    reading.stale.push(...staleIn(entry, fact, viewer).map(what => `${label}: ${what}`))
    if (entry.sent && entry.loaded === fact.photos) reading.shown.add(fact)
    if (entry.offer) readOffer(entry.offer, fact)
  }

  function readOffer(text: string, fact: Said) {
    const people = text
      .split(' may not have')[0]!
      .split(/,? and |, /)
      .flatMap(name => personIn(name, viewer) ?? [])
    const mayLack = (person: string) =>
      truth.members(chat, fact.start).includes(person) &&
      truth.devicesOf(person).some(own => !truth.witnessed(own, chat, fact))
    if (fact.by !== device.person || !people.every(mayLack)) fail('false line', `${labelOf(fact)}: ${text}`)
    reading.offered.set(fact, people)
  }

  function readRemark(text: string) {
    if (!REMARKS[text]?.(chat, viewer)) fail('false line', text)
    else if (reading.shown.has(text)) fail('doubled line', text)
    reading.shown.add(text)
  }

  function readLine(text: string, i: number) {
    if (REMARKS[text]) return readRemark(text)
    const remark = [EARLIER_MESSAGES, ONLY_SHARED, WHILE_AWAY].find(ending => text.endsWith(ending))
    if (remark) readRemark(remark)
    const claims = claimsOf(remark ? text.replace(`. ${remark}`, '') : text)
    if (!claims) return fail('false line', text)
    if (claims.some(({ by, who }) => by === '…' || who === '…')) return fail('false line', `no name yet: ${text}`)
    if (claims.some(({ by, who }) => [by, who].some(name => name !== undefined && !personIn(name, viewer))))
      return void reading.unnamed.push(text)
    if (isAboutMembers(entries[i]) && isAboutMembers(entries[i - 1])) fail('doubled line', `second in a row: ${text}`)
    const [before, after] = [places.slice(0, i).findLast(Boolean), places.slice(i).find(Boolean)]
    // A new device is announced when it is noticed, which can be anywhere among the messages.
    const isInPlace = ({ kind, start, end }: Fact) =>
      kind === 'signedIn' || (end > (before?.start ?? 0) && start < (after?.end ?? Infinity))
    const isEarlier = ({ start }: Fact) => truth.laterDevices().some(own => own.device === device && start < own.start)
    for (const claim of claims) {
      const facts = factsFor(claim, chat, viewer)
      const fact = facts.find(fact => (claim.isEarlier ? isEarlier : isInPlace)(fact) && !reading.shown.has(fact))
      if (fact) reading.shown.add(fact)
      else if (facts.some(fact => reading.shown.has(fact))) fail('doubled line', text)
      else fail('false line', facts.length > 0 ? `in the wrong place: ${text}` : text)
    }
  }

  for (const [i, entry] of entries.entries()) {
    if (entry.kind === 'message') readMessage(entry, i)
    if (entry.kind === 'line') readLine(entry.text, i)
  }
  return reading
}

const isAboutMembers = (entry?: Entry) =>
  entry?.kind === 'line' &&
  !REMARKS[entry.text] &&
  !/an admin$/.test(entry.text) &&
  claimsOf(entry.text)?.[0]?.who !== undefined

/** Returns what a device must show in a chat, and is not among `shown`. */
export function missingFrom(shown: Set<Fact | string>, chat: Chat, viewer: Viewer): Finding[] {
  const { truth, device } = viewer
  const messages = truth.messagesFor(device, chat)
  const missing: Finding[] = messages
    .filter(fact => !shown.has(fact))
    .map(fact => ({ kind: 'missing message', detail: labelOf(fact) }))
  for (const fact of truth.in(chat, 'added', 'left', 'removed', 'appointed', 'renamed', 'setTimer')) {
    // A departure reaches the log with another member's commit, at the latest before the next message.
    const isDue = fact.kind === 'left' ? messages.some(({ start }) => start > fact.end) : fact.end <= truth.now
    const isOwn = 'who' in fact && fact.who === device.person
    if (isDue && !isOwn && !shown.has(fact) && truth.witnessed(device, chat, fact))
      missing.push({ kind: 'missing line', detail: `${fact.kind} ${'who' in fact ? fact.who : (fact.name ?? 'off')}` })
  }
  for (const fact of truth.in(chat, 'restricted'))
    if (fact.end <= truth.now && truth.witnessed(device, chat, fact) && !shown.has(RESTRICTED))
      missing.push({ kind: 'missing line', detail: RESTRICTED })
  const isFirstDevice = !truth.laterDevices().some(fact => fact.device === device)
  const remark = chat.shares ? ONLY_SHARED : EARLIER_MESSAGES
  if (isFirstDevice && joinedLate(chat, viewer) && !shown.has(remark))
    missing.push({ kind: 'missing line', detail: remark })
  return missing
}
