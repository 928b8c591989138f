// What a device's requests reveal of its conversations.
import type { ConversationInfo } from '@catbird/client'
import type { Exchange } from './link.js'

interface Output {
  conversations?: { id: string; accepted?: boolean }[]
  members?: { did: string; devices: unknown[] }[]
  partial?: boolean
  removed?: string[]
  roster?: string
}

class Facts {
  /** Whether the server has last told the device that its account has accepted. */
  accepted = false
  /** The members that the server has last listed without a device. */
  deviceless: string[] = []
  /** When the server has stored the device's commits. */
  readonly commits: number[] = []
  hasEncrypted = false
  /** How the device has first got keys. */
  entry?: 'welcome' | 'groupInfo'
  /** The roster in the first answer to getBookmark. It is empty if there was none. */
  bookmark?: Buffer
  /** Whether the device shows an invitation, or has had no keys since it did. */
  isInvitee = false
  /** When it has last fetched a GroupInfo in that state, or another welcome before it has ever left that state. */
  joinedAsInviteeAt = 0
  hasLeftInvitation = false
  /** When the server has stored its external commits. */
  readonly rejoins: number[] = []
  isRejoining = false
  /** The DIDs that the device has shown as unconfirmed. */
  readonly doubted = new Set<string>()

  noteShown({ accepted, status, unconfirmed }: Pick<ConversationInfo, 'accepted' | 'status' | 'unconfirmed'>): void {
    for (const did of unconfirmed?.members ?? []) this.doubted.add(did)
    this.isInvitee = !accepted || (this.isInvitee && status !== 'active')
    this.hasLeftInvitation ||= accepted && status === 'active'
  }

  /** Reports whether the device has come without a welcome, and its bookmark lacks the member, or may lack a role. */
  mayLack(did?: string): boolean {
    return this.entry === 'groupInfo' && (did === undefined || !this.bookmark?.includes(did))
  }
}

export class Traffic {
  /** The number of requests for a file. */
  downloads = 0
  readonly #facts = new Map<string, Facts>()

  of(convo: string): Facts {
    const facts = this.#facts.get(convo) ?? new Facts()
    this.#facts.set(convo, facts)
    return facts
  }

  note({ method, input, status, output }: Exchange, at: number): void {
    const query = input.startsWith('{') ? JSON.parse(input) : Object.fromEntries(new URLSearchParams(input))
    const { groupId = '', convoId = groupId, commit } = query as Record<string, string | undefined>
    const facts = this.of(convoId)
    const found = (status === 200 && output.startsWith('{') ? JSON.parse(output) : {}) as Output
    if (method === 'getDownload') this.downloads++
    if (method === 'getBookmark') facts.bookmark ??= Buffer.from(found.roster ?? '', 'base64')
    if (['sendMessage', 'addMembers'].includes(method)) facts.hasEncrypted = true
    if (status !== 200) return
    if (commit) facts.commits.push(at)
    if (commit && facts.isRejoining) facts.rejoins.push(at)
    if (commit || method === 'getGroupInfo') facts.isRejoining = !commit
    const isLater = method === 'getWelcome' && Number(query.afterSeq) > 0
    if (isLater && !facts.hasLeftInvitation) facts.joinedAsInviteeAt = at
    if (method === 'getWelcome' || method === 'createConvo') facts.entry ??= 'welcome'
    if (method === 'getGroupInfo') facts.entry ??= 'groupInfo'
    if (method === 'getGroupInfo' && facts.isInvitee) facts.joinedAsInviteeAt = at
    if (method === 'getMembers') {
      const { members = [], partial, removed = [] } = found
      const isUnchanged = (did: string) => partial && !removed.includes(did) && members.every(m => m.did !== did)
      const deviceless = members.flatMap(({ did, devices }) => (devices.length > 0 ? [] : [did]))
      facts.deviceless = [...facts.deviceless.filter(isUnchanged), ...deviceless]
    }
    for (const { id, accepted = false } of found.conversations ?? []) this.of(id).accepted = accepted
  }
}
