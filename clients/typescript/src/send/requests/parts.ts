import type { Notices } from '../../receive/notices.js'
import type { Stamps } from '../../receive/stamps.js'
import type { Outbox } from '../../state/outbox.js'
import type { Queued } from '../../state/snapshot.js'
import type { State } from '../../state/state.js'
import type { TaskContext } from '../../messages/taskcontext.js'
import type { Attestations } from '../../trust/attestations.js'
import type { Guard } from '../../trust/guard.js'
import type { ServerList } from '../../trust/serverlist.js'
import type { AddBack } from '../addback.js'
import type { Amendments } from '../amendments.js'
import type { Clearance } from '../clearance.js'

export type Of<K extends Queued['kind']> = Extract<Queued, { kind: K }>

/** The parts of a conversation's task from which its requests are made. */
export interface Parts {
  addBack: AddBack
  amendments: Amendments
  attestations: Attestations
  clearance: Clearance
  context: TaskContext
  guard: Guard
  notices: Notices
  outbox: Outbox
  serverList: ServerList
  stamps: Stamps
  state: State
}
