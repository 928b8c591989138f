/** What an invitation link says. Anybody can write any creator and name into one. */
export interface JoinLink {
  /** The DID of the account that answers requests. */
  creator: string
  /** 128 bits in hexadecimal. */
  secret: string
  /** The name of the group, which may be empty. */
  name: string
}

/** A link that this device has made. */
export interface SharedLink {
  url: string
  expiresAt: string
  /** Set if the link takes no more requests until some are let in. Refused requests count until it is turned off. */
  full?: true
}

/** What the links of one account do on a private service. */
export interface PrivateService {
  /** Whether they admit accounts that the service has not allowed yet. */
  mayInvite: boolean
  /** Whom to ask for access, or for that right. It may be empty. */
  contact: string
}

export function toPrivateService(value: unknown): PrivateService | undefined {
  if (!value) return undefined
  const { mayInvite, contact } = value as Record<string, unknown>
  return { mayInvite: mayInvite === true, contact: typeof contact === 'string' ? contact.slice(0, 300) : '' }
}

/** What the server says about a link that has not ended. */
export interface LinkStatus {
  convoId: string
  /** Whether the link takes no more requests. */
  full: boolean
  /** What the links of the link's creator may do, if the service is private. */
  privateService?: PrivateService
}

/** An account that asks to be let into a conversation. */
export interface JoinRequest {
  convoId: string
  did: string
  /** When it asked, according to the server. */
  at: string
  /** Whether the account has left, declined or was removed. If so, only add() brings it back. */
  wasMember: boolean
  /** Set if another member has removed it, according to the server. */
  wasRemoved?: true
  /** The admin whose link the account used. Missing for this account's own links. */
  creator?: string
}

/** A request of this account that waits for the creator of a link. A refused one looks the same. */
export interface OwnJoinRequest {
  creator: string
  /** The name in the link. It is empty if another device has asked. */
  name: string
  at: string
  /** The other admins when the link was made, if this device has asked. Later admins can answer too. */
  admins?: string[]
  /** Set if the link has ended without an answer, or another device has withdrawn the request. */
  ended?: true
}
