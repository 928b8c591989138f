import type { WorkerContext } from '../account/context.js'
import type { Api, Caller } from '../api/api.js'
import type { Mailbox } from '../state/mailbox.js'
import type { Messages } from './messages.js'

/** What the steps of a conversation's task can use. All network access goes through Mailbox.wait. */
export interface TaskContext extends Readonly<
  Pick<WorkerContext, 'engine' | 'online' | 'protection' | 'records' | 'signer' | 'report'>
> {
  messages: Messages
  api: Caller & Pick<Api, 'interruptions'> & { session: Pick<Api['session'], 'features' | 'now'> }
  keyPackages: Pick<WorkerContext['keyPackages'], 'consume' | 'open' | 'topUp'>
  lifetime: Pick<WorkerContext['lifetime'], 'reason'>
  lookups: Pick<
    WorkerContext['lookups'],
    'endBackoff' | 'isFailing' | 'isLimited' | 'isOpen' | 'isWithdrawn' | 'recent' | 'retryIn' | 'verify'
  >
  registration: Pick<WorkerContext['registration'], 'since'>
  /** Runs slow work with the device's dependencies. The work must not change the conversation. */
  wait<T>(work: (device: WorkerContext) => Promise<T>): Promise<T>
}

export function taskContext(
  device: WorkerContext,
  { id, mailbox }: { id: string; mailbox: Mailbox },
  messages: Messages,
): TaskContext {
  const { api } = device
  const caller = api.background(id)
  return {
    ...device,
    messages,
    get online() {
      return device.online
    },
    api: {
      session: api.session,
      get interruptions() {
        return api.interruptions
      },
      call: (method, input, attempts) => mailbox.wait(caller.call(method, input, attempts)),
    },
    wait: work => mailbox.wait(work(device)),
  }
}
