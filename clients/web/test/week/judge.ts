// The judge compares what the devices show with what has really happened. It needs no browser.
import { isOrdinary, MAX_MET, metOn } from './calm.js'
import type { Viewer } from './lines.js'
import { isTitleOf, judgeList, judgeNotifications, type LastOpen } from './news.js'
import { ABOUT_MEMBERS, GOOD_NEWS, NOT_DELIVERED, isBannerCalledFor, isPromptCalledFor } from './questions.js'
import type { Row, Screen, ShownNotification } from './screen.js'
import { missingFrom, readTimeline } from './timeline.js'
import { labelOf, type Chat, type Device, type Fact, type Said, type Truth } from './truth.js'
import { CANNOT_INVITE, falseRequests, isBlocked, unlabeledRequests } from './unwanted.js'

const FAULTS = [
  'missing message',
  'missing line',
  'false line',
  'doubled line',
  'raw id',
  'error',
  'banner too many',
  'too much to meet',
  'needless question',
  'question about members',
  'stale message',
  'vanished',
  'wrong list',
  'wrong unread count',
  'missing notification',
  'false notification',
  'handle for a name',
  'no text for an invitee',
  'member not reached',
] as const
/** Known shortcomings of the app. They are counted, and fail nothing. */
const COUNTED = ['late name'] as const

export interface Finding {
  kind: (typeof FAULTS | typeof COUNTED)[number]
  detail: string
}

export const isFault = ({ kind }: Finding) => FAULTS.some(fault => fault === kind)

const RAW_ID = /\bdid:[a-z]+:[\w.%:-]*|\b[\da-f]{8,}\b|Unknown account \(.*?\)/g

/** Judges one frame. What is wrong here is a fault even if it only flashes. */
export function judgeFrame(screen: Screen, viewer: Viewer): Finding[] {
  const { banners, bars = [], prompts, alerts } = screen
  const chat = screen.chat && viewer.truth.chatAt(screen.chat.route)
  const as = (kind: Finding['kind'], details: string[]) => details.map(detail => ({ kind, detail }))
  const aboutMembers = prompts.filter(text => ABOUT_MEMBERS.some(({ pattern }) => pattern.test(text)))
  const follows = (kind: 'cutOff' | 'removed') => !!chat && viewer.truth.in(chat, kind).length > 0
  const isExpected = (alert: string) =>
    GOOD_NEWS.test(alert) ||
    (NOT_DELIVERED.test(alert) && follows('cutOff')) ||
    (alert.startsWith(CANNOT_INVITE) && isBlocked(viewer))
  const room = screen.chat && viewer.device.kind !== 'laptop' ? 0 : 1
  return [
    ...as('raw id', screen.text.match(RAW_ID) ?? []),
    ...as(
      'error',
      alerts.filter(text => !isExpected(text)),
    ),
    ...as(
      'banner too many',
      banners.length > room || banners.length + bars.length > 1 ? [[...banners, ...bars].join(' | ')] : [],
    ),
    ...as('question about members', aboutMembers),
    ...as('needless question', [
      ...banners.filter(text => !isBannerCalledFor(text, viewer)),
      ...prompts.filter(text => !aboutMembers.includes(text) && !isPromptCalledFor(text, viewer, chat)),
    ]),
    ...as('false line', screen.chat && !chat ? [`nobody started the chat ${screen.chat.title}`] : []),
    ...as('false line', chat ? falseRequests(screen, chat, viewer) : []),
    ...(screen.chat && chat ? readTimeline(screen.chat.entries, chat, viewer).faults : []),
  ]
}

function messagesOn({ chat: shown }: Screen, { truth }: Viewer): Said[] {
  const chat = shown && truth.chatAt(shown.route)
  if (!chat) return []
  const labels = shown.entries.flatMap(entry => (entry.kind === 'message' ? [labelOf(entry)] : []))
  return truth.in(chat, 'said').filter(said => truth.versionsOf(said).some(text => labels.includes(text)))
}

/** Returns what has left the screen between two frames without a reason. No chat of the week is too long to stay whole. */
function vanished(before: Screen, after: Screen, viewer: Viewer): string[] {
  const { truth, device } = viewer
  if (after.blank) return (before.chat ?? before.rows?.length) ? ['the whole page'] : []
  const left = messagesOn(after, viewer)
  const messages = before.chat?.route === after.chat?.route ? messagesOn(before, viewer) : []
  const lists = ({ rows }: Screen, chat: Chat) => rows?.some(({ route }) => route === chat.route)
  const rows = truth.chatsOf(device.person).filter(chat => lists(before, chat) && !lists(after, chat))
  return [
    ...messages.filter(said => !left.includes(said) && !truth.mayBeGone(said)).map(labelOf),
    ...rows.map(chat => `the row of ${truth.nameOf(chat) ?? 'a direct chat'}`),
  ]
}

/** Judges the header and the member list. They may be out of date until the device has caught up. */
function judgeState({ chat: shown, members: rows }: Screen, chat: Chat, viewer: Viewer): string[] {
  const { truth, device } = viewer
  const [name, members] = [truth.nameOf(chat), truth.members(chat)]
  if (!shown || !members.includes(device.person)) return []
  const wrong = readTimeline(shown.entries, chat, viewer).unnamed
  if (!isTitleOf(chat, shown.title, viewer)) wrong.push(`the title ${shown.title}`)
  if (name && !new RegExp(`\\b${members.length} member`).test(shown.subtitle)) wrong.push(shown.subtitle)
  if (rows) {
    const isOpen = (person: string) => truth.needsNoAnswer(chat, person) && truth.hasNotOpened(chat, person)
    const mark = (person = 'nobody', invited: boolean) => (invited && !isOpen(person) ? `${person} (invited)` : person)
    const personOf = (row: string) => [...truth.names].find(([label]) => row.includes(label))?.[1]
    const listed = rows.map(row => mark(personOf(row), /\bInvited\b/.test(row))).sort()
    const real = members.map(person => mark(person, truth.isInvited(chat, person))).sort()
    if (listed.join() !== real.join()) wrong.push(`the members ${listed.join(', ')}, instead of ${real.join(', ')}`)
  }
  return wrong
}

/** Collects the findings of all devices. Each counts once for a device, however often it is on the screen. */
export class Judge {
  frames = 0
  visits = 0
  readonly #findings = new Map<string, Finding & { device: Device }>()
  readonly #shown = new Map<Device, Map<Chat, Set<Fact | string>>>()
  /** The latest frame of each visit. */
  readonly #latest = new WeakMap<Viewer, Screen>()
  /** When a person last had a chat open, by name and route. */
  readonly #openedAt = new Map<string, number>()

  /** Whom the author of a message was offered to send it again for. */
  readonly #offered = new Map<Said, string[]>()

  /** The bars, questions and warnings that each person has met. */
  readonly #met = new Map<string, Set<string>>()

  see(screen: Screen, viewer: Viewer): void {
    this.frames++
    const { person } = viewer.device
    this.#met.set(person, new Set([...(this.#met.get(person) ?? []), ...metOn(screen)]))
    this.record(viewer.device, judgeFrame(screen, viewer))
    const gone = vanished(this.#latest.get(viewer) ?? screen, screen, viewer)
    this.record(
      viewer.device,
      gone.map(detail => ({ kind: 'vanished', detail })),
    )
    this.#latest.set(viewer, screen)
    const chat = screen.chat && viewer.truth.chatAt(screen.chat.route)
    if (!screen.chat || !chat) return
    const shown = this.#shownOn(viewer.device, chat)
    const reading = readTimeline(screen.chat.entries, chat, viewer)
    for (const item of reading.shown) shown.add(item)
    for (const [said, people] of reading.offered)
      this.#offered.set(said, [...new Set([...(this.#offered.get(said) ?? []), ...people])])
    if (reading.unnamed.length > 0)
      this.record(viewer.device, [{ kind: 'late name', detail: chat.name ?? 'a direct chat' }])
    this.#openedAt.set(viewer.device.person + screen.chat.route, viewer.truth.now)
  }

  /** Returns what is not yet right in an open chat, and not yet recorded. It is a fault if it stays. */
  outstanding(screen: Screen, chat: Chat, viewer: Viewer): Finding[] {
    const { shown, stale } = readTimeline(screen.chat?.entries ?? [], chat, viewer)
    // An earlier frame counts only for what the person would have to scroll up for.
    const top = messagesOn(screen, viewer)[0]?.start ?? 0
    for (const item of this.#shownOn(viewer.device, chat))
      if (typeof item === 'string' || item.kind !== 'said' || item.start < top) shown.add(item)
    const findings: Finding[] = [
      ...missingFrom(shown, chat, viewer),
      ...stale.map(detail => ({ kind: 'stale message' as const, detail })),
      ...unlabeledRequests(screen, chat, viewer).map(detail => ({ kind: 'missing line' as const, detail })),
      ...judgeState(screen, chat, viewer).map(detail => ({ kind: 'false line' as const, detail })),
    ]
    return findings.filter(finding => !this.#findings.has(keyOf(viewer.device, finding)))
  }

  ofList(rows: Row[], viewer: Viewer): Finding[] {
    return judgeList(rows, viewer, this.#lastOpen(viewer))
  }

  /** The person has seen the notifications up to `checkedAt`, and they do not outlast the browser. */
  ofNotifications(notifications: ShownNotification[], viewer: Viewer, checkedAt = 0): Finding[] {
    return judgeNotifications(notifications, viewer, chat => Math.max(checkedAt, this.#lastOpen(viewer)(chat)))
  }

  /** At the end, each message must have reached each member, or its author must have been able to mend that. */
  checkReach(truth: Truth): void {
    for (const said of truth.all('said').filter(said => !truth.mayBeGone(said)))
      for (const person of truth.unreached(said).filter(name => !this.#offered.get(said)?.includes(name)))
        this.record(truth.devicesOf(person)[0]!, [{ kind: 'member not reached', detail: labelOf(said) }])
  }

  /** At the end, no ordinary member may have met too much. It returns a line about each of them. */
  checkCalm(truth: Truth): string[] {
    return [...this.#met]
      .filter(([person]) => isOrdinary(person, truth))
      .map(([person, met]) => {
        const detail = `${met.size}: ${[...met].join(' | ')}`
        if (met.size > MAX_MET)
          this.record(truth.all('signedIn').find(({ device }) => device.person === person)!.device, [
            { kind: 'too much to meet', detail },
          ])
        return `${person} has met ${detail}`
      })
  }

  /** Makes a device show the whole chat again. */
  forget(device: Device, chat: Chat): void {
    this.#shownOn(device, chat).clear()
  }

  record(device: Device, findings: Finding[]): void {
    for (const finding of findings) this.#findings.set(keyOf(device, finding), { ...finding, device })
  }

  /** The findings that fail the week. */
  get faults(): string[] {
    return [...this.#findings].filter(([, finding]) => isFault(finding)).map(([key]) => key)
  }

  /** Returns the count of each kind of finding, and then all faults. */
  report(): string[] {
    const counts = [...FAULTS, ...COUNTED].map(kind => {
      const found = [...this.#findings.values()].filter(finding => finding.kind === kind)
      const devices = new Set(found.map(({ device }) => device)).size
      return `${kind.padEnd(24)}${String(found.length).padStart(4)}${devices ? ` on ${devices} of the devices` : ''}`
    })
    return [...counts, ...this.faults.sort()]
  }

  #lastOpen({ device }: Viewer): LastOpen {
    return chat => this.#openedAt.get(device.person + chat.route) ?? 0
  }

  #shownOn(device: Device, chat: Chat): Set<Fact | string> {
    const chats = this.#shown.get(device) ?? new Map<Chat, Set<Fact | string>>()
    const shown = chats.get(chat) ?? new Set()
    this.#shown.set(device, chats.set(chat, shown))
    return shown
  }
}

const keyOf = (device: Device, { kind, detail }: Finding) => `${kind}, ${device.person}’s ${device.kind}: ${detail}`
