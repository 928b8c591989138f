// What has really happened in the week. The people record it, and the judge compares the screens with it.

export interface Chat {
  /** The first name of a group. A direct chat has none. */
  name?: string
  /** The fragment of the app's URL that shows it, once it exists. */
  route?: string
  /** Whether new members can read earlier messages. */
  shares?: true
}

export interface Device {
  /** The first name of its user. */
  person: string
  kind: 'phone' | 'new phone' | 'iPhone' | 'Home Screen' | 'Instagram' | 'laptop'
}

type Deed =
  | { kind: 'signedIn'; device: Device }
  /** With `backup`, the history is as of that backup. */
  | { kind: 'gotHistory'; device: Device; from: Device; backup?: { start: number } }
  /** Nobody uses a `lost` device again. */
  | { kind: 'backedUp' | 'subscribed' | 'lost'; device: Device }
  | { kind: 'dismissed'; device: Device; banner: string }
  /** While somebody is `cutOff`, messages are not encrypted to them. */
  | { kind: 'asked' | 'refused' | 'accepted' | 'left' | 'cutOff'; chat: Chat; who: string }
  | { kind: 'added' | 'removed' | 'appointed'; chat: Chat; by: string; who: string }
  | { kind: 'blocked'; by: string; who: string }
  /** An admin has shared the earlier messages with the devices of `who`. */
  | { kind: 'shared'; chat: Chat; by: string; who: string }
  /** Only admins may write. */
  | { kind: 'restricted'; chat: Chat; by: string }
  | { kind: 'renamed'; chat: Chat; by: string; name: string }
  | { kind: 'said'; chat: Chat; by: string; text: string; photos: number; replyTo?: Said }
  | { kind: 'edited'; chat: Chat; message: Said; text: string }
  | { kind: 'reacted'; chat: Chat; message: Said; emoji: string }
  | { kind: 'deleted' | 'expired' | 'sentAgain'; chat: Chat; message: Said }
  /** `name` is the time in the app's words. Without it, the timer is off. */
  | { kind: 'setTimer'; chat: Chat; by: string; name?: string }
  /** The person has read the chat to its end, and this device must know. */
  | { kind: 'read'; chat: Chat; device: Device }

/** A deed may be on a screen from `start`, and must be from `end`. The times are those of `Truth.now`. */
export type Fact<K = Deed['kind']> = Deed & { kind: K; start: number; end: number }

export type Said = Fact<'said'>

/** A message without a text is known by the number of its photos. */
export const labelOf = ({ text, photos }: { text: string; photos: number }) => text || `${photos} photos`

/** The founder of a group is the one who has added themselves. */
export const makesAdmin = ({ kind, chat, by, who }: Fact<'added' | 'appointed'>) =>
  chat.name !== undefined && (kind === 'appointed' || by === who)

export class Truth {
  /** A logical clock, which advances when a deed starts or ends. */
  now = 0
  readonly facts: Fact[] = []
  /** The person for each handle and display name. */
  readonly names = new Map<string, string>()

  /** Records deeds that have begun, and returns the function that ends them. */
  begin(...deeds: Deed[]): () => void {
    const start = ++this.now
    const facts = deeds.map(deed => ({ ...deed, start, end: Infinity }))
    this.facts.push(...facts)
    return () => {
      this.now++
      for (const fact of facts) fact.end = this.now
    }
  }

  all<K extends Deed['kind']>(...kinds: K[]): Fact<K>[] {
    return this.facts.filter((fact): fact is Fact<K> => kinds.includes(fact.kind as K))
  }

  in<K extends Deed['kind']>(chat: Chat, ...kinds: K[]): Fact<K>[] {
    return this.all(...kinds).filter(fact => 'chat' in fact && fact.chat === chat)
  }

  chatAt(route: string): Chat | undefined {
    return this.all('added').find(({ chat }) => chat.route === route)?.chat
  }

  chatsOf(person: string): Chat[] {
    return [...new Set(this.all('added').map(({ chat }) => chat))].filter(chat => this.members(chat).includes(person))
  }

  nameOf(chat: Chat): string | undefined {
    return this.in(chat, 'renamed').at(-1)?.name ?? chat.name
  }

  /** Returns the members before a time, including those who have yet to accept. */
  members(chat: Chat, time = Infinity): string[] {
    const members = new Set<string>()
    for (const { kind, who, start } of this.in(chat, 'added', 'left', 'removed')) {
      if (start >= time) break
      if (kind === 'added') members.add(who)
      else members.delete(who)
    }
    return [...members]
  }

  /** Reports whether a person has yet to answer the latest invitation. Only answers that ended by `time` count. */
  isInvited(chat: Chat, person: string, time = this.now): boolean {
    return this.hasNotOpened(chat, person, time) && !this.needsNoAnswer(chat, person)
  }

  /** Returns why a person's app accepts a group by itself, if it does. */
  needsNoAnswer(chat: Chat, person: string): 'asked' | 'subgroup' | undefined {
    const [added, again] = this.in(chat, 'added').filter(({ who }) => who === person)
    if (!added || again || !chat.name || added.by === person) return undefined
    const hasDevice = this.devicesOf(person, added.start).length > 0
    if (hasDevice && this.in(chat, 'asked').some(({ who }) => who === person)) return 'asked'
    const people = this.members(chat, added.start + 1)
    const hasAll = (other: Chat) => people.every(name => this.members(other, added.start).includes(name))
    const isShared = this.chatsOf(person).some(other => other.name && hasAll(other) && !this.isInvited(other, person))
    return hasDevice && isShared ? 'subgroup' : undefined
  }

  /** Returns the devices that a person uses at a time. */
  devicesOf(person: string, time = Infinity): Device[] {
    const before = (kind: 'signedIn' | 'lost') => this.all(kind).flatMap(fact => (fact.start < time ? fact.device : []))
    return before('signedIn').filter(device => device.person === person && !before('lost').includes(device))
  }

  /** Returns the members who use the app, but have never had a message on a device that they used. */
  unreached(said: Said): string[] {
    const { chat, start } = said
    const hasStayed = (person: string) =>
      !this.in(chat, 'left', 'removed').some(f => f.who === person && f.start > start)
    const hasIt = (person: string) =>
      [...this.devicesOf(person, start), ...this.devicesOf(person)].some(device => this.hasReached(device, said))
    return this.members(chat, start).filter(name => hasStayed(name) && this.devicesOf(name).length > 0 && !hasIt(name))
  }

  /** Like isInvited, but also if the person's app may have accepted by itself in the meantime. */
  hasNotOpened(chat: Chat, person: string, time = this.now): boolean {
    const facts = this.in(chat, 'added', 'accepted', 'left', 'removed').filter(({ who }) => who === person)
    const last = facts.findLast(({ kind, end }) => kind === 'added' || end <= time)
    return last?.kind === 'added' && last.by !== person
  }

  /** Reports whether a device was in a chat when something happened there. */
  witnessed(device: Device, chat: Chat, { start }: Fact): boolean {
    const isSignedIn = this.all('signedIn').some(fact => fact.device === device && fact.end < start)
    const isCutOff = this.in(chat, 'cutOff').some(f => f.who === device.person && f.start < start && start < f.end)
    return isSignedIn && !isCutOff && this.members(chat, start).includes(device.person)
  }

  /** Returns the additions and the admins' taps whose shares have brought a message to a person. */
  sharesOf(person: string, said: Said): Fact<'added' | 'shared'>[] {
    const all = said.chat.shares && !this.timerOf(said) ? this.in(said.chat, 'added', 'shared') : []
    return all.filter(({ who, start }) => who === person && said.end < start)
  }

  /** Reports whether a device must know of a deed: it has witnessed it, got the history of one that has, or a share. */
  hasReached(device: Device, deed: Fact & { chat: Chat }): boolean {
    if (deed.kind === 'said' && this.about(deed, 'sentAgain').some(copy => this.hasReached(device, copy))) return true
    const isShared = (share: Fact) =>
      share.end <= this.now && this.witnessed(device, deed.chat, { ...share, start: share.end })
    if (deed.kind === 'said' && this.sharesOf(device.person, deed).some(isShared)) return true
    const histories = this.all('gotHistory').filter(fact => fact.device === device && fact.end <= this.now)
    const isBackedUp = deed.kind !== 'said' || !this.timerOf(deed)
    const sources = histories
      .filter(({ start, backup }) => (backup ? isBackedUp && deed.end < backup.start : deed.end < start))
      .map(({ from }) => from)
    return deed.end <= this.now && [device, ...sources].some(witness => this.witnessed(witness, deed.chat, deed))
  }

  /** Returns the messages that a device must have. */
  messagesFor(device: Device, chat: Chat): Said[] {
    return this.in(chat, 'said').filter(said => this.hasReached(device, said) && !this.mayBeGone(said))
  }

  /** Returns the message that has or had a text. */
  message(chat: Chat, text: string): Said {
    const said = this.in(chat, 'said').find(said => this.versionsOf(said).includes(text))
    if (!said) throw new Error(`nobody has written “${text}”`)
    return said
  }

  about<K extends Deed['kind']>(said: Said, ...kinds: K[]): Fact<K>[] {
    return this.all(...kinds).filter(fact => 'message' in fact && fact.message === said)
  }

  mayBeGone(said: Said): boolean {
    return this.about(said, 'deleted', 'expired').length > 0
  }

  versionsOf(said: Said): string[] {
    return [labelOf(said), ...this.about(said, 'edited').map(({ text }) => text)]
  }

  /** Returns the texts that a device which has caught up may show for a message. There are none once it is gone. */
  currentVersions(device: Device, said: Said): string[] {
    if (this.about(said, 'deleted', 'expired').some(({ end }) => end <= this.now)) return []
    return this.versionsOf(said).slice(
      1 + this.about(said, 'edited').findLastIndex(edit => this.hasReached(device, edit)),
    )
  }

  hasNewcomersSince(said: Said): boolean {
    const { chat, start } = said
    if (chat.shares && !this.timerOf(said)) return false
    return this.members(chat).some(person => !this.members(chat, start).includes(person))
  }

  timerOf({ chat, start }: Said): string | undefined {
    return this.in(chat, 'setTimer').findLast(fact => fact.start < start)?.name
  }

  /** Returns the sign-ins of people who already had a device. */
  laterDevices(): Fact<'signedIn'>[] {
    const all = this.all('signedIn')
    return all.filter((fact, i) => all.slice(0, i).some(({ device }) => device.person === fact.device.person))
  }
}
