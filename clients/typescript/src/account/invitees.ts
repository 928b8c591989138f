import { within } from '../base/async.js'
import { fromBase64 } from '../base/bytes.js'
import { CatbirdError, toError } from '../base/errors.js'
import type { DeviceKey, Group, Leaf } from '../mls/engine.js'
import type { Context } from './context.js'
import { nameOf } from './lookups.js'

const CONCURRENT_LOOKUPS = 8
const DIDS_PER_REQUEST = 100
/** Proxies often refuse a URL of more than 8 KiB. */
const QUERY_BYTES = 6000

export interface Invitees {
  dids: string[]
  /** The accounts that must have at least one usable device. */
  required: string[]
  /** The group, and the leaves that the same commit removes. */
  group: Group
  remove: Leaf[]
  /** Leaves out devices that cannot be verified now, instead of throwing IdentityUnavailable. */
  skipUnverified: boolean
  /** Leaves out devices that cannot be in a protected conversation. */
  protect: boolean
  /** Takes only the devices in `names` whose lookups finish before `deadline`, a time of performance.now(). */
  only?: { names: string[]; deadline: number }
}

interface Candidate {
  did: string
  deviceId: string
  hash: string
  message: Uint8Array
  fault?: string
}

/**
 * Returns a key package for each usable device of the accounts, except this one. A faulty device is
 * named in an error event and left out; it joins by itself once it is repaired.
 */
export async function fetchKeyPackages(context: Context, invitation: Invitees) {
  const { api, engine, signer } = context
  const { dids, group, remove, only } = invitation
  const { keyPackages } = await api.call('getKeyPackages', { dids, cipherSuite: engine.cipherSuite })
  const all = keyPackages
    .filter(k => dids.includes(k.did) && nameOf(k) !== nameOf(signer) && only?.names.includes(nameOf(k)) !== false)
    .map(({ did, deviceId, keyPackage, keyPackageHash: hash }): Candidate => ({
      did,
      deviceId,
      hash,
      message: fromBase64(keyPackage),
    }))
  const reject = (candidate: Candidate, fault: string) => {
    candidate.fault = fault
    if (!only) context.report(new CatbirdError('InvalidKeyPackage', `left out ${describe(candidate)}`), group.id)
  }

  // Identities are checked first, so that a forged package cannot displace the genuine one with the same key.
  const queue = [...all]
  const outages = new Map<string, CatbirdError>()
  const inTime = (lookup: Promise<string | undefined>) =>
    only ? within(Math.max(0, only.deadline - performance.now()), lookup, () => 'its lookup is slow') : lookup
  const verify = async () => {
    for (let candidate; (candidate = queue.pop());) {
      const owner = ownerOf(context, candidate.message)
      if (!owner || nameOf(owner) !== nameOf(candidate))
        reject(candidate, 'its key package is malformed or names another device')
      else if (invitation.protect && !engine.supportsProtection?.(candidate.message))
        reject(candidate, 'its app must be updated for protected conversations')
      else candidate.fault = await inTime(identityFault(context, owner, outages))
    }
  }
  await Promise.all(Array.from({ length: CONCURRENT_LOOKUPS }, verify))
  const [outage] = outages.values()
  if (outage && !invitation.skipUnverified)
    throw new CatbirdError(outage.code, outage.message, {
      cause: outage,
      temporary: outage.temporary,
      dids: [...outages.keys()],
    })
  const trusted = all.filter(candidate => !candidate.fault)
  const faults = await engine.checkKeyPackages?.(
    trusted.map(c => c.message),
    { now: api.session.now(), group, remove },
  )
  for (const [i, candidate] of trusted.entries()) if (faults?.[i]) reject(candidate, faults[i])

  const usable = all.filter(candidate => !candidate.fault)
  const missing = invitation.required.filter(did => !usable.some(candidate => candidate.did === did))
  if (missing.length > 0) {
    const reasons = all.filter(candidate => missing.includes(candidate.did)).map(describe)
    const advice = 'an account must first open the app, and a private service must allow it'
    throw new CatbirdError(
      'NoKeyPackages',
      [`no trusted device was found for ${missing.join(', ')}`, ...(reasons.length > 0 ? reasons : [advice])].join(
        '; ',
      ),
      { dids: missing },
    )
  }
  const messages = usable.map(candidate => candidate.message)
  const owners = messages.map(message => engine.keyPackageOwner(message))
  return { messages, owners, hashes: usable.map(({ did, hash }) => ({ did, hash })) }
}

/** Returns the accounts that have a key package this account may use. It fetches no package and contacts no PDS. */
export async function findReachable(context: Context, dids: string[]): Promise<string[]> {
  return (await askAbout(context, dids)).flatMap(answer => answer.dids)
}

/** Returns the accounts that were members of a group, according to the server. */
export async function findFormer(context: Context, convoId: string, dids: string[]): Promise<string[]> {
  return (await askAbout(context, dids, convoId)).flatMap(answer => answer.former ?? [])
}

async function askAbout({ api, engine }: Context, dids: string[], convoId?: string) {
  const answers = []
  const longest = Math.max(1, ...dids.map(did => encodeURIComponent(did).length))
  const step = Math.min(DIDS_PER_REQUEST, Math.ceil(QUERY_BYTES / longest))
  for (let i = 0; i < dids.length; i += step)
    answers.push(
      await api.call('getReachable', { dids: dids.slice(i, i + step), cipherSuite: engine.cipherSuite, convoId }),
    )
  return answers
}

const describe = (candidate: Candidate) => `${nameOf(candidate)}: ${candidate.fault ?? ''}`

async function identityFault({ lookups }: Context, owner: DeviceKey, outages: Map<string, CatbirdError>) {
  try {
    return (await lookups.isCurrent(owner)) ? undefined : 'its key is not trusted'
  } catch (error) {
    outages.set(owner.did, toError(error))
    return 'its key cannot be verified'
  }
}

function ownerOf({ engine }: Context, keyPackage: Uint8Array): DeviceKey | undefined {
  try {
    return engine.keyPackageOwner(keyPackage)
  } catch {
    return undefined
  }
}
