// MLS without cryptography. An epoch records who has really signed its commit, and when.
import { toUtf8 } from '../../src/base/bytes.js'
import { concat } from '../../src/base/tls.js'
import type { DeviceKey, Group, Leaf } from '../../src/mls/engine.js'
import { encodeCharter } from '../../src/protection/extension.js'
import { membersIn, standingOf, type Grant } from '../../src/protection/grants.js'
import { encodeProfile, type EncodedProfile } from '../../src/protection/profile.js'

/** The account of the device under test. */
export const SELF = 'bob'
/** The server has the keys of these accounts. */
export const CORRUPT = ['carol', 'mallory']
export const ACCOUNTS = [SELF, 'alice', 'erin', ...CORRUPT]
export const PROFILES = ['One', 'Two', 'Three'].map(name => encodeProfile({ name, description: '' }))

/** Each member has two leaves: one with the key in its record, and one that the server has made up. */
export const LEAVES: Leaf[] = ACCOUNTS.flatMap(did => ['genuine', 'forged'].map(deviceId => ({ did, deviceId }))).map(
  (device, index) => ({ ...device, index, signatureKey: toUtf8(String(index)) }),
)

export const leafOf = (did: string, genuine = true) => LEAVES[2 * ACCOUNTS.indexOf(did) + (genuine ? 0 : 1)]!
export const isGenuine = (key: DeviceKey) => key.deviceId === 'genuine'

export interface Epoch {
  /** When its commit was signed. */
  at: number
  number: number
  parent?: Epoch
  grants: Grant[]
  profile: EncodedProfile
  plain?: boolean
  /** An external commit has no signer. */
  signer?: Leaf
}

const groups = new WeakMap<Epoch, Group>()

/** Returns the parts of a group that the guard reads. */
export function groupOf(epoch: Epoch): Group {
  let group = groups.get(epoch)
  if (group) return group
  const members = membersIn(epoch.grants)
  const charter = { ...standingOf(epoch.grants), deviceless: [], profileHash: epoch.profile.hash }
  const parts: Partial<Group> = {
    epoch: epoch.number,
    peers: LEAVES.filter(leaf => members.includes(leaf.did)),
    extension: epoch.plain ? undefined : encodeCharter(charter),
    observe: () => contextOf(epoch),
  }
  groups.set(epoch, (group = parts as Group))
  return group
}

/** Stands for the GroupContext, and in a path also for the public state and for the commit that leads there. */
export const contextOf = ({ at }: Epoch) => toUtf8(String(at))

const header = (sender: number[]) => concat([[0, 1, 0, 1], [0], new Uint8Array(8), sender, [0], [3]])
const HEADERS = LEAVES.map(({ index }) => header([1, 0, 0, 0, index]))
const EXTERNAL = header([4])

/** Returns the unencrypted start of the epoch's commit. */
export const commitOf = ({ signer }: Epoch) => (signer ? HEADERS[signer.index]! : EXTERNAL)
