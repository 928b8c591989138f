// Builds the parts of one conversation's task, and connects them.
import type { WorkerContext } from '../account/context.js'
import type { Task } from '../base/async.js'
import type { Messages } from '../messages/messages.js'
import { taskContext } from '../messages/taskcontext.js'
import type { Loss } from '../mls/header.js'
import { Entries } from '../receive/entries.js'
import { Erasures } from '../receive/erasures.js'
import { Joiner } from '../receive/joiner.js'
import { Log } from '../receive/log.js'
import { Notices } from '../receive/notices.js'
import { Rejoins } from '../receive/rejoins.js'
import { Stamps } from '../receive/stamps.js'
import { AddBack } from '../send/addback.js'
import { Amendments } from '../send/amendments.js'
import { Departure } from '../send/departure.js'
import { EarlierSends } from '../send/earliersends.js'
import { Handover } from '../send/handover.js'
import type { Host } from '../send/host.js'
import { Invitation } from '../send/invitation.js'
import { Redelivery } from '../send/redelivery.js'
import { requestsOf } from '../send/requests.js'
import { Submitter } from '../send/submitter.js'
import { Upkeep } from '../send/upkeep.js'
import { Uploads } from '../send/uploads.js'
import { Outbox } from '../state/outbox.js'
import type { State } from '../state/state.js'
import { Attestations } from '../trust/attestations.js'
import { Guard } from '../trust/guard.js'
import { Holds } from '../trust/holds.js'
import { Predecessor } from '../trust/predecessor.js'
import { ServerList } from '../trust/serverlist.js'
import { Starts } from '../trust/starts.js'
import { Trust } from '../trust/trust.js'
import { Writers } from '../trust/writers.js'

export type Parts = ReturnType<typeof assemble>

export function assemble(device: WorkerContext, host: Host, state: State, messages: Messages, task: Task) {
  const context = taskContext(device, state, messages)
  const wake = () => {
    task.wake()
  }

  const trust = new Trust(device, state, task)
  const predecessor = new Predecessor(context, id => host.messagesOf(id)?.state)
  const starts = new Starts(context, state, trust, task, predecessor)
  const guard = new Guard(context, state, trust, starts, task)
  const outbox = new Outbox(state, device.lifetime, wake, change => guard.noteChange(change))
  const writers = new Writers(state.self, state, host.snapshotOf)
  const holds: Holds = new Holds(device, state, messages, trust, guard, writers, task, () => notices.readTimers(true))
  const attestations = new Attestations(context, state, trust, guard)
  const serverList = new ServerList(context, state, trust, guard, attestations, task)

  const erasures = new Erasures(context, state)
  // The deletion may have missed an edit or a repetition.
  messages.onOwnDeleted = position => erasures.queue(position).then(wake)
  const stamps = new Stamps(context, state)
  const notices = new Notices(context, state, holds, stamps, task, host.snapshotOf)
  const rejoins = new Rejoins()
  const entries = new Entries(context, state, outbox, trust, holds, guard, rejoins, erasures, notices)
  const log = new Log(context, state, entries, holds, trust)
  const joiner = new Joiner(context, state, log, entries, guard)

  const amendments = new Amendments(context, state, serverList, guard, attestations)
  const parts = {
    addBack: new AddBack(context, serverList, guard),
    amendments,
    attestations,
    erasures,
    guard,
    holds,
    joiner,
    log,
    notices,
    outbox,
    rejoins,
    serverList,
    stamps,
  }
  const requests = requestsOf({ ...parts, context, state }, task)
  const reportLoss = (convoId: string, loss: Loss) => host.reportLoss(convoId, loss)
  return {
    ...{ ...parts, context, host, requests, starts, state, task, trust },
    departure: new Departure(context, state, { ...parts, starts, task, trust, reportLoss }),
    earlierSends: new EarlierSends(state, notices),
    handover: new Handover(state.self, messages, { ...parts, requests }),
    invitation: new Invitation(context, state, starts),
    redelivery: new Redelivery(context, state, trust, guard, task),
    submitter: new Submitter(context, state, log, entries, joiner, outbox, erasures, stamps),
    upkeep: new Upkeep(context, state, { ...parts, requests }, task),
    uploads: new Uploads(device, state, outbox, task),
  }
}
