import { CatbirdError } from '../../base/errors.js'
import { unableToRead } from '../../catchup/spans.js'
import type { Group } from '../../mls/engine.js'
import { notSharing, sharesHistory } from '../../protection/extras.js'
import { checkPartner } from '../../protection/pair.js'
import { listedIn } from '../../state/info.js'
import { isRotationDue } from '../../state/rotation.js'
import { expiryOnServer, timerRefused } from '../../messages/timers.js'
import { isOutdated } from '../edits.js'
import type { Commits } from './commits.js'
import type { Encryption } from './encryption.js'
import type { Joining } from './joining.js'
import type { Of, Parts } from './parts.js'
import type { Protector } from './protection.js'
import type { RepetitionRequests } from './repetitions.js'

/** Decides whether a message can be encrypted now, or what must come first. */
export class MessageRequests {
  constructor(
    private readonly parts: Parts & {
      commits: Commits
      encryption: Encryption
      joining: Joining
      protection: Protector
      repetitions: RepetitionRequests
    },
  ) {}

  /** Prepares the message, or a commit that must come before it. Returns false if it has to wait for a lookup. */
  async send(group: Group, change: Of<'send' | 'resend' | 'sendAgain'>): Promise<boolean> {
    const { addBack, commits, context, encryption, guard, joining, outbox, protection, repetitions, state } = this.parts
    if (change.kind === 'resend' && (await repetitions.dropIfErased(change))) return true
    if (change.kind === 'send' && (await isOutdated(context, change))) return outbox.finish(change).then(() => true)
    await context.wait(({ registration }) => registration.awaitRecord())
    if (!(await commits.clearReaders(group))) return state.current.pending !== undefined
    if (change.kind === 'send' && !change.typed?.silent && !change.canceled)
      checkPartner(state.current.info.directWith, listedIn(state.current))
    const { repair, loss } = state.current
    if (group.hasProposals || repair || loss?.notice === 'due' || isRotationDue(state.current)) {
      await commits.commit(group, [])
    } else if (change.canceled) {
      await outbox.finish(change)
    } else if (change.kind === 'send' && change.typed?.timer && !guard.maySetTimer(state.self)) {
      throw timerRefused()
    } else if (change.kind === 'send' && change.typed?.share && !sharesHistory(state.current.info)) {
      throw notSharing()
    } else if (change.kind === 'resend' && unableToRead(state.current, change.position).length > 0) {
      // A restore can bring back a removed member, and a PDS can add a device.
      const refusal = new CatbirdError('NotAuthorized', 'the group has other members or devices now')
      // A repetition for a rejoined device ends without an error, because that device shows a gap.
      await outbox.finish(change, [], change.forRejoined ? undefined : refusal)
    } else if (await protection.isProven(group, 'message')) {
      if (addBack.isDue(group, change)) await joining.addBack(group)
      else if (change.kind === 'send')
        await encryption.encrypt(group, change, change.data, change.typed, expiryOnServer(state.current, change.typed))
      else await (change.kind === 'resend' ? repetitions.repeat(group, change) : repetitions.sendAgain(group, change))
    } else {
      return state.current.pending !== undefined
    }
    return true
  }
}
