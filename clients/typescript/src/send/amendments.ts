import { nameOf } from '../account/lookups.js'
import { fromBase64 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { concat } from '../base/tls.js'
import type { CommitOptions, DeviceKey, Group, Leaf } from '../mls/engine.js'
import { ASK_ENDORSEMENT, ASK_PROFILE, encodeProtection } from '../mls/header.js'
import type { Policy } from '../model/types.js'
import { accountsOf, amend, both, encodeCharter, may, minus, union, type Charter } from '../protection/extension.js'
import { changeExtras } from '../protection/extras.js'
import {
  decodeProfile,
  encodeChangedProfile,
  extrasOf,
  NO_PROFILE,
  sealProfile,
  type EncodedProfile,
} from '../protection/profile.js'
import { unprovenAmong } from '../protection/roster.js'
import { predecessorOf } from '../state/chain.js'
import { listedIn } from '../state/info.js'
import { shownProfile } from '../state/profiles.js'
import type { Queued } from '../state/snapshot.js'
import { isNeverPlain } from '../state/standing.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { Attestations } from '../trust/attestations.js'
import { notProtected, type Guard } from '../trust/guard.js'
import type { ServerList } from '../trust/serverlist.js'

/** The first byte is unused, and readers skip it. */
const welcomeData = (profile?: EncodedProfile) => concat([[0], profile?.bytes ?? []])

/** How long a conversation that may be a successor stays plain, so that its creator can still add older devices. */
const FILLING_MS = 10 * 60_000
const MAX_DIDS = 100

type Configure = Extract<Queued, { kind: 'configure' }>

/** What a commit changes, apart from dropping the accounts that have left. */
export interface Amendment {
  /** The accounts that the commit adds, and the verified devices that get a leaf. */
  added?: string[]
  withLeaf?: DeviceKey[]
  removed?: string
  admins?: string[]
  policy?: Policy
  /** The profile that the commit sets or passes on to the group. */
  profile?: EncodedProfile
}

const notAuthorized = (message: string) => new CatbirdError('NotAuthorized', message)

/** Works out what the commits of this device carry in a protected conversation. */
export class Amendments {
  #absent?: { devices: unknown; canJoin: boolean }

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly serverList: ServerList,
    private readonly guard: Guard,
    private readonly attestations: Attestations,
  ) {}

  /** Throws unless the group is plain or its policy allows this account the action. */
  requireRight(group: Group, action: 'add' | 'profile'): void {
    const charter = this.guard.charter(group)
    if (charter && !may(charter, this.context.signer.did, action))
      throw notAuthorized(`only an admin can ${action === 'add' ? 'add members' : 'change the profile'}`)
  }

  /** Returns the options of the commit that makes a plain group protected. `others` are the further members. */
  async protect(
    group: Group,
    others: Pick<Amendment, 'added' | 'withLeaf'> & { policy?: Partial<Policy> },
    profile: EncodedProfile,
  ): Promise<CommitOptions> {
    const { did } = this.context.signer
    const remove = this.context.api.session.features.includes('anyMemberRemoves') ? 'members' : 'admins'
    const policy = { add: 'members', remove, profile: 'admins', ...others.policy } as const
    const { added = [], withLeaf = [] } = others
    const deviceless = minus(added, [did, ...accountsOf([...group.peers, ...withLeaf])])
    const sealedProfile = profile.hash && group.peers.length > 0 ? await sealProfile(group, profile) : undefined
    const attestation = await this.attestations.forEpoch(group.peers, withLeaf)
    return {
      extension: encodeCharter({ admins: [did], deviceless, policy, profileHash: profile.hash }),
      welcomeExtension: welcomeData(profile),
      authenticatedData: concat([encodeProtection({ sealedProfile }), attestation]),
    }
  }

  /** Returns the milliseconds until this device should upgrade the plain group, or Infinity. */
  async timeToUpgrade(group: Group): Promise<number> {
    const { api, signer } = this.context
    const { creator } = this.state.current
    const wasProtected = isNeverPlain(this.state.current)
    const wanted = creator === signer.did && (this.context.protection !== 'off' || wasProtected)
    if (!wanted || group.extension || !group.canProtect) return Infinity
    const unlisted = await this.serverList.unlisted(group)
    const listed = listedIn(this.state.current)
    if (this.serverList.admins[0] !== signer.did || listed.some(did => did.includes('#'))) return Infinity
    if (!(await this.#absentCanJoin(group))) return Infinity
    // After a restore, only accounts of the roster become members of the protected group again.
    if (wasProtected && unprovenAmong(this.guard.roster, listed).length > 0) return Infinity
    if (unlisted.length > 0 || wasProtected || (listed.length > 1 && predecessorOf(this.state.current) === undefined))
      return 0
    return Date.parse(this.serverList.joinedAt(signer.did) ?? '') + FILLING_MS - api.session.now()
  }

  /** Returns the options of a commit in a protected group that removes the leaves `remove`. */
  async options(group: Group, remove: Leaf[], amendment: Amendment = {}): Promise<CommitOptions> {
    const charter = this.guard.charter(group)
    if (!charter) return {}
    const { added = [], withLeaf = [], removed = '', profile } = amendment
    const members = union(minus(charter.members, [removed, ...this.serverList.departed(group)]), added)
    const kept = both(amendment.admins ?? charter.admins, members)
    const admins =
      kept.length > 0 ? kept : both([...this.serverList.admins, this.context.signer.did], members).slice(0, 1)
    const staying = group.peers.filter(leaf => !remove.includes(leaf))
    const next = {
      members,
      admins,
      policy: amendment.policy ?? charter.policy,
      profileHash: profile?.hash ?? charter.profileHash,
    }
    const sealedProfile = profile?.hash ? await sealProfile(group, profile) : undefined
    const attestation = await this.attestations.forEpoch(staying, withLeaf)
    return {
      extension: amend(charter, next, accountsOf([this.context.signer, ...staying, ...withLeaf])),
      welcomeExtension: welcomeData(this.#profile(charter)),
      authenticatedData: concat([encodeProtection({ sealedProfile, asks: this.#asks }), attestation]),
      omitTree: true,
    }
  }

  /** Returns the options of an external commit. */
  joinOptions(): CommitOptions {
    const { info, profile } = this.state.current
    const asks = info.protected && !profile ? ASK_PROFILE : 0
    return { authenticatedData: encodeProtection({ asks }), omitTree: true }
  }

  /** The hash of the group's profile, if this device has to ask the other members for it. */
  get lackedProfile(): string | undefined {
    const charter = this.guard.charter()
    const isWaiting = this.guard.awaitsLookup && this.state.current.nextProfile !== undefined
    return charter && !this.#profile(charter) && !isWaiting ? charter.profileHash : undefined
  }

  /** Returns the profile that other devices have asked for, or that the group has lost when it was created again. */
  get answer(): Amendment | undefined {
    const { asked = 0, nextProfile } = this.state.current
    const shown = this.#shown
    const charter = this.guard.charter()
    if (!charter || !shown?.hash) return undefined
    const hasRole = may(charter, this.context.signer.did, 'profile')
    const isLost = charter.profileHash === '' && !nextProfile && hasRole
    const isAsked = (asked & (hasRole ? ASK_PROFILE | ASK_ENDORSEMENT : ASK_PROFILE)) !== 0
    const isDue = isLost || (isAsked && shown.hash === charter.profileHash)
    return isDue && !this.guard.objection('message') ? { profile: shown } : undefined
  }

  /** Checks a change of the roles or the profile against this device's role, and returns its amendment. */
  configure(group: Group, { appoint, dismiss, policy, profile }: Configure): Amendment {
    const charter = this.guard.charter(group)
    const { did } = this.context.signer
    if (!charter) throw notProtected('only a protected conversation has roles and a profile that can change')
    if (profile) {
      this.requireRight(group, 'profile')
      const old = decodeProfile(this.#shown ?? NO_PROFILE)
      const { name = old.name, description = old.description, picture = old.picture } = profile
      const extras = changeExtras(extrasOf(this.#shown), profile)
      return { profile: encodeChangedProfile({ name, description, picture: picture ?? undefined }, extras) }
    }
    if (!charter.admins.includes(did)) throw notAuthorized('only an admin can change the roles')
    if (appoint !== undefined && !charter.members.includes(appoint))
      throw new CatbirdError('TargetNotMember', `${appoint} is not a member`)
    const admins = minus(union(charter.admins, appoint === undefined ? [] : [appoint]), [dismiss ?? ''])
    if (admins.length === 0)
      throw new CatbirdError('InvalidRequest', 'appoint another admin before you dismiss the last one')
    return { admins, policy: { ...charter.policy, ...policy } }
  }

  /** Reports whether the devices without a leaf could still join once the group is protected. */
  async #absentCanJoin(group: Group): Promise<boolean> {
    const { api, engine } = this.context
    const absent = this.serverList.absent(group)
    const dids = accountsOf(absent)
    if (dids.length === 0 || dids.length > MAX_DIDS) return dids.length === 0
    if (this.#absent?.devices !== absent) {
      const { keyPackages } = await api.call('getKeyPackages', { dids, cipherSuite: engine.cipherSuite })
      const able = keyPackages.filter(k => engine.supportsProtection?.(fromBase64(k.keyPackage))).map(nameOf)
      this.#absent = { devices: absent, canJoin: minus(absent.map(nameOf), able).length === 0 }
    }
    return this.#absent.canJoin
  }

  #profile(charter: Charter): EncodedProfile | undefined {
    const profile = this.#shown
    return charter.profileHash === '' ? NO_PROFILE : profile?.hash === charter.profileHash ? profile : undefined
  }

  get #asks(): number {
    const hash = this.lackedProfile
    if (!hash) return 0
    return hash === this.guard.roster.refusedProfile ? ASK_PROFILE | ASK_ENDORSEMENT : ASK_PROFILE
  }

  get #shown(): EncodedProfile | undefined {
    return shownProfile(this.state.current, this.context.signer.did)
  }
}
