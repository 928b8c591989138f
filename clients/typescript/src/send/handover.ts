import { randomId } from '../base/bytes.js'
import type { MessagesView } from '../messages/messages.js'
import { both, minus } from '../protection/extension.js'
import { membersIn } from '../protection/grants.js'
import { hasSuccessor } from '../state/chain.js'
import type { Guard } from '../trust/guard.js'
import type { ServerList } from '../trust/serverlist.js'
import type { Requests } from './requests.js'

/** The attempts are limited, so that other members' commits cannot keep the user from leaving. */
const MAX_ATTEMPTS = 5
const LOOKBACK = 100

/**
 * Lets a departing admin appoint another member if the remaining admins have no device. The server cannot appoint one,
 * because a roster accepts the server's choice only when no admin is left.
 */
export class Handover {
  #attempts = { key: '', count: 0 }

  constructor(
    private readonly self: string,
    private readonly messages: MessagesView,
    private readonly parts: { serverList: ServerList; guard: Guard; requests: Requests },
  ) {}

  /** Prepares the commit that must precede the `leave` change with this key, if any. Reports whether it did. */
  async prepare(key: string): Promise<boolean> {
    const { guard, requests, serverList } = this.parts
    const { current } = this.messages.state
    const { group, info, repair } = current
    const admins = guard.charter()?.admins ?? []
    if (!group || repair === 'rejoin' || hasSuccessor(current) || info.directWith !== undefined) return false
    if (!admins.includes(this.self) || admins.length === 1) return false
    await serverList.refresh()
    this.#attempts = { key, count: this.#attempts.key === key ? this.#attempts.count + 1 : 1 }
    if (this.#attempts.count > MAX_ATTEMPTS) return false
    const present = minus(serverList.present, [this.self])
    if (minus(serverList.admins, [this.self]).length === 0 || both(admins, present).length > 0) return false
    const appoint = await this.#mostActive(both(present, membersIn(guard.roster.granted)))
    return (
      appoint !== undefined &&
      requests.members.configure(group, { kind: 'configure', appoint, id: '', key: randomId() })
    )
  }

  /** Returns the candidate who has written last, or else the first. */
  async #mostActive(candidates: string[]): Promise<string | undefined> {
    const { messageCount } = this.messages.state.current.info
    for (let position = messageCount - 1; position >= Math.max(0, messageCount - LOOKBACK); position--) {
      const { sender } = await this.messages.read(position)
      if (candidates.includes(sender)) return sender
    }
    return candidates[0]
  }
}
