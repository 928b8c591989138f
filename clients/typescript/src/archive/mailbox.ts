// Reads the server's mailbox of history requests. Nothing in the mailbox is trusted.
import type { HistoryRequestView } from '../api/methods.gen.js'
import { abortable, Deferred } from '../base/async.js'
import { CatbirdError, toError } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'

/** The mailbox is also polled, because the event for a change can be lost. */
const POLL_MS = 15_000
const LIFE_MS = 24 * 3600_000

export const ended = () => new CatbirdError('TransferEnded', 'the request was rejected or canceled, or has expired')

export async function listRequests(me: Catbird): Promise<HistoryRequestView[]> {
  return (await me.gateway.call('getHistoryRequests')).requests
}

/** Returns the current state of a request, or throws TransferEnded. */
export async function fetchRequest(me: Catbird, id: string, signal?: AbortSignal): Promise<HistoryRequestView> {
  const view = (await abortable(listRequests(me), signal)).find(request => request.requestId === id)
  if (!view) throw ended()
  return view
}

/** Calls `check` now and whenever the mailbox may have changed, until it has a result or an error that is not temporary. */
export async function waitFor<T>(
  me: Catbird,
  check: () => Promise<T | undefined>,
  { signal, pollMs = POLL_MS, limitMs = LIFE_MS }: { signal?: AbortSignal; pollMs?: number; limitMs?: number },
): Promise<T> {
  for (const end = performance.now() + limitMs; performance.now() < end;) {
    const changed = new Deferred()
    const wake = () => {
      changed.resolve()
    }
    const listeners = [me.on('mailbox', wake), me.on('online', wake), me.on('close', wake)]
    const timer = setTimeout(wake, pollMs)
    try {
      signal?.throwIfAborted()
      const result = await abortable(check().catch(ignoreTemporary), signal)
      if (result !== undefined) return result
      await abortable(changed.promise, signal)
    } finally {
      clearTimeout(timer)
      for (const remove of listeners) remove()
    }
  }
  throw ended()
}

function ignoreTemporary(error: unknown): undefined {
  if (!toError(error).temporary) throw error
}
