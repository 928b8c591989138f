// Opens the store, and builds what the components of a device share.
import type { Context, WorkerContext } from '../account/context.js'
import { Directory } from '../account/directory.js'
import { KeyPackages } from '../account/keypackages.js'
import { Lookups } from '../account/lookups.js'
import { Registration } from '../account/registration.js'
import { Api } from '../api/api.js'
import { within, type Lifetime } from '../base/async.js'
import { forApp, toData, toError } from '../base/errors.js'
import { KeptFiles } from '../files/kept.js'
import { gatewayTo } from '../files/transfer.js'
import { Uploader } from '../files/uploader.js'
import type { Signer } from '../mls/engine.js'
import { tsMls } from '../mls/tsmls.js'
import type { Options } from '../model/types.js'
import { migrate } from '../migrations/migrations.js'
import { openForDevice, STORE_TIMEOUT_MS, type Records } from '../store/store.js'

export async function openStore({ store }: Options) {
  const opening = openForDevice(store)
  try {
    return await within(STORE_TIMEOUT_MS, opening)
  } catch (error) {
    opening.then(late => late.close()).catch(() => {}) // A store that opens after the timeout must not stay locked.
    throw toError(error, 'StoreFailed')
  }
}

export async function createContext(
  options: Options,
  lifetime: Lifetime,
  records: Records,
  emit: Context['emit'],
  api = new Api(options, lifetime),
): Promise<WorkerContext> {
  const engine = options.engine ?? (await tsMls())
  await migrate(records, options, engine)
  let signer = await records.get<Signer>('device')
  if (signer === undefined) {
    signer = await engine.createSigner(options.did, options.deviceId)
    await records.set('device', signer)
  }

  // SignedOut is temporary inside the client, so that queued changes are kept, but not for the app: the user must act.
  function report(error: unknown, convoId?: string) {
    const data = toData(forApp(error))
    if (!lifetime.reason)
      emit({ kind: 'error', convoId, error: { ...data, temporary: data.temporary && data.code !== 'SignedOut' } })
  }

  api.session.onChange = () => {
    emit({ kind: 'signedOut', signedOut: api.session.signedOut, removed: api.session.removed })
  }
  const lookups = new Lookups(options.identity, { lifetime, records, report })
  const { protection = 'required' } = options
  const files = new KeptFiles(records, () => api.session.now(), options.fetchFilesUpTo ?? 0)
  const uploader = new Uploader(gatewayTo(api, options, lifetime), files, emit)
  const base = {
    api,
    engine,
    files,
    uploader,
    lifetime,
    lookups,
    records,
    signer,
    online: false,
    protection,
    acceptSubgroups: options.acceptSubgroups === true,
    emit,
    report,
  }
  const context: Context = Object.assign(base, { directory: new Directory(base) })
  const keyPackages = new KeyPackages(context, options.deviceName)
  return Object.assign(context, { keyPackages, registration: new Registration(context, options, keyPackages) })
}
