// Brings a store to the current format. A migration must be safe to repeat after a crash, and is never edited
// once it is released. Stores without the record "version" have version 1.
import type { Request } from '../api/api.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import type { Engine, Signer } from '../mls/engine.js'
import { trim } from '../model/input.js'
import type { Change } from '../model/changes.js'
import type { Options } from '../model/types.js'
import { Parts } from '../store/parts.js'
import type { Records } from '../store/store.js'
import { toParts, WHOLE_GROUP } from '../state/layout.js'
import { giveOneKey } from './onekey.js'
import { convertRatchets } from './ratchets.js'
import { startDelivery } from './startdelivery.js'
import { startNotices } from './startnotices.js'
import { startRosters } from './startrosters.js'
import { emptySnapshot, type Mark, type Pending, type Snapshot } from '../state/snapshot.js'
import { toVersion4 } from './version4.js'
import { toVersion6 } from './version6.js'
import { toVersion7 } from './version7.js'

/** The migration at index i converts version i + 1. */
const migrations = [splitConversations, toVersion3, toVersion4, toVersion5, toVersion6, toVersion7]

const STORE_VERSION = migrations.length + 1
/** The first version with transactions, and with the record "migrated", which says how far the migrations have come. */
const TRANSACTIONS = 4

/** Checks that the store can be used by this device, and migrates it. It writes nothing before the checks pass. */
export async function migrate(
  records: Records,
  options: Pick<Options, 'did' | 'deviceId'>,
  engine: Engine,
): Promise<void> {
  const { did, deviceId } = options
  const version = (await records.get<number>('version')) ?? 1
  if (version > STORE_VERSION) {
    const message = `the store has version ${String(version)}, but this client reads up to ${String(STORE_VERSION)}: update the client`
    throw new CatbirdError('StoreTooNew', message)
  }
  if (!Number.isInteger(version) || version < 1)
    throw new CatbirdError('StoreFailed', 'cannot read the store; check storeKey')
  const owner = (await records.get<Signer>('device')) ?? (await records.get<Signer>('signer'))
  if (owner !== undefined && owner.did !== GUARD.did && (trim(owner.did) !== did || owner.deviceId !== deviceId))
    throw new CatbirdError('StoreFailed', `the store belongs to ${owner.did}#${owner.deviceId}`)
  const migrated = version < TRANSACTIONS ? version : ((await records.get<number>('migrated')) ?? version)
  if (migrated === STORE_VERSION) return
  // An earlier client would ignore the journal of an interrupted migration, so the version rises first.
  await records.set('migrated', migrated)
  await records.set('version', STORE_VERSION)
  if (migrated < TRANSACTIONS) await giveOneKey(records)
  if (migrated > 1) await convertRatchets(records)
  for (const [i, migration] of migrations.entries()) {
    if (i + 1 < migrated) continue
    await migration(records, did, engine)
    await records.set('migrated', i + 2)
  }
}

/** Earlier clients cannot read the ratchets that the engine now writes. */
function toVersion5(): Promise<void> {
  return Promise.resolve()
}

async function toVersion3(records: Records, self: string, engine: Engine): Promise<void> {
  await startRosters(records, self, engine)
  await startNotices(records)
  await startDelivery(records, self)
}

// Clients of version 1 check no version, but they refuse the store of another device and print its name.
const GUARD = { did: 'a newer version of @catbird/client', deviceId: 'update-required' }

interface ConversationV1 extends Pick<Snapshot, 'info' | 'seq' | 'finished' | 'trusted' | 'welcomeEpoch'> {
  group?: Uint8Array
  outbox: Change[]
  pending?: Pick<Pending, 'message' | 'next'> & { request: Request; completesChange: boolean }
  welcome?: { keyPackage?: string }
}

/** Version 1 has one record for each conversation. Version 2 splits it into parts. */
async function splitConversations(records: Records): Promise<void> {
  const signer = await records.get<Signer>('signer')
  if (signer && signer.did !== GUARD.did) await records.set('device', { ...signer, did: trim(signer.did) })
  await records.set('signer', GUARD)

  for (const id of (await records.get<string[]>('conversations')) ?? []) {
    const key = `conversation/${id}`
    const stored = await records.get<ConversationV1 | { slots: unknown }>(key)
    if (!stored || 'slots' in stored) continue
    const { group, pending, welcome, ...rest } = stored
    const empty = emptySnapshot(id)
    const outbox = stored.outbox.map(change => ({ ...change, key: randomId() }))
    const { messageCount } = stored.info
    const last = messageCount > 0 ? await records.get<Mark>(`message/${id}/${String(messageCount - 1)}`) : undefined
    const snapshot: Snapshot = {
      ...empty,
      ...rest,
      info: { ...empty.info, ...stored.info },
      outbox,
      anchor: last && { seq: last.seq, createdAt: last.createdAt, loose: last.seq !== stored.seq },
      welcome: welcome && { seq: stored.seq, keyPackage: welcome.keyPackage },
      pending: pending && {
        request: pending.request,
        message: pending.message,
        next: pending.next,
        completes: pending.completesChange ? outbox[0]?.key : undefined,
      },
    }
    await new Parts(records, key).save(toParts(snapshot, group && { [WHOLE_GROUP]: group }))
  }
}
