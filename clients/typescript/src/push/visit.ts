// What each call of a background process needs: the store, a session, and a time limit.
import type { WorkerContext } from '../account/context.js'
import type { Api } from '../api/api.js'
import { Lifetime, within } from '../base/async.js'
import { CatbirdError, toError } from '../base/errors.js'
import { createContext } from '../device/open.js'
import type { Options } from '../model/types.js'
import type { OpenStore, Records } from '../store/store.js'
import { KeptSession, type SessionNeeds } from './keptsession.js'
import { PushStore } from './pushstore.js'
import { ReadOnlyApi } from './readonlyapi.js'

export const DEFAULT_TIMEOUT_MS = 20_000
const MAX_TIMEOUT_MS = 600_000
const CLEANUP_MS = 1000

interface Visit {
  api: ReadOnlyApi
  lifetime: Lifetime
  store: Pick<OpenStore, 'get'>
  pushStore?: PushStore
}

/** Runs `work` for at most `timeoutMs`, and then closes the store and keeps or ends the session. */
export async function visit<T>(
  options: Options,
  { timeoutMs, ...needs }: SessionNeeds & { timeoutMs: number },
  work: (visit: Visit) => Promise<T>,
): Promise<T> {
  if (!(timeoutMs > 0 && timeoutMs <= MAX_TIMEOUT_MS))
    throw new CatbirdError('InvalidRequest', `timeoutMs must be between 1 and ${String(MAX_TIMEOUT_MS)}`)

  const lifetime = new Lifetime()
  const api = new ReadOnlyApi(options, lifetime)
  const pushStore = PushStore.of(options)
  const release = pushStore?.hold()
  api.kept = pushStore && new KeptSession(pushStore, api.session, needs)
  const opening = openForReading(options)
  try {
    const working = opening.then(store => work({ api, lifetime, store, pushStore }))
    return await within(timeoutMs, working, () => {
      throw new CatbirdError('TimedOut', `no result after ${String(timeoutMs)} ms`, { temporary: true })
    })
  } catch (error) {
    lifetime.end(toError(error))
    throw toError(error)
  } finally {
    const cleanup = [api.finish().finally(release), opening.then(store => store.close())]
    await within<unknown>(CLEANUP_MS, Promise.allSettled(cleanup), () => undefined)
    lifetime.end(new CatbirdError('Closed', 'the notification was read'))
  }
}

async function openForReading({ store }: Options): Promise<Pick<OpenStore, 'get' | 'close'>> {
  try {
    return await (store.openReadOnly?.() ?? store.open())
  } catch (error) {
    throw toError(error, 'StoreFailed')
  }
}

/** Loads the stored device, whose key can start a session. No background task runs. */
export async function openContext(
  options: Options,
  lifetime: Lifetime,
  records: Records,
  api: Api,
): Promise<WorkerContext> {
  const context = await createContext(options, lifetime, records, () => undefined, api)
  context.directory.stop()
  context.keyPackages.refill.stop()
  context.registration.signIn?.task.stop()
  if (!(await records.get('registered')))
    throw new CatbirdError('StoreFailed', 'the store has no device: pass the same store as to Catbird.open')
  await context.registration.load()
  api.session.noteSubscription() // Otherwise, a new session would wait for a subscription that never comes.
  return context
}
