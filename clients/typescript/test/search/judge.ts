// The most that a device may trust. The judge knows who has really signed what and when, so it needs neither lookups
// nor locks. It shares no code with the roster.
import type { Grant } from '../../src/protection/grants.js'
import { isGenuine, SELF, type Epoch } from './epochs.js'

/** What the device was shown, or what its user did. */
export type Fact =
  | { kind: 'join' | 'commit' | 'welcomeProfile'; epoch: Epoch }
  | { kind: 'remove'; grants: Grant[]; at: number }
  | { kind: 'unlisted' | 'approve' | 'retraced'; grants: Grant[] }

/** Grants that the user has agreed to. With `anyRoles`, the server may choose the roles. */
export type Consent = { grants: Grant[]; anyRoles?: boolean; signedIn?: Epoch; former?: Grant[] }

const OWN: Grant = `member ${SELF}`
const isMember = (grant: Grant) => grant.startsWith('member ')
const isAdmin = (grant: Grant) => grant.startsWith('admin ')
const asMember = (grant: Grant) => grant.replace('admin ', 'member ') as Grant
const asAdmin = (grant: Grant) => grant.replace('member ', 'admin ') as Grant

class Verdict {
  epoch?: Epoch
  /** How many states the device has entered. */
  entered = 0
  allowed = new Set([OWN])
  /** The members of a welcome whose signer could add them. They may write, but not read. */
  welcomed: Grant[] = []
  /** The same for the former members that a bookmark names. */
  vouched: Grant[] = []
  /** The admins that the device certainly has. While there is one, nobody succeeds. */
  incumbents = new Set<Grant>()
  /** The last admins, while they certainly stay members. Nobody succeeds them either. */
  deposed: Grant[] = []
  /** When the latest removal that the device has seen was made. */
  removedAt = new Map<Grant, number>()
  everLost = new Set<Grant>()
  profiles = new Set<string>()
  usurpedProfile?: string
  /** Whether somebody with the right has removed the own account. */
  expelled = false
  /** The grants that give no signer a right, because the device has seen them removed elsewhere. */
  barred = new Set<Grant>()

  copy(): Verdict {
    const { allowed, incumbents, removedAt, everLost, profiles } = this
    return Object.assign(new Verdict(), this, {
      allowed: new Set(allowed),
      incumbents: new Set(incumbents),
      removedAt: new Map(removedAt),
      everLost: new Set(everLost),
      profiles: new Set(profiles),
    })
  }

  learn(fact: Fact): void {
    const last = [...this.incumbents, ...this.deposed]
    if (fact.kind === 'commit' || fact.kind === 'join') this.entered++
    if (fact.kind === 'commit') this.#commit(fact.epoch)
    else if (fact.kind === 'join') this.#join(fact.epoch)
    else if ('epoch' in fact) this.#passOn(fact.epoch)
    else if (fact.kind === 'approve') this.#allow(fact.grants)
    else if (fact.kind === 'retraced') this.start(fact)
    else this.#forbid(fact.grants, fact.kind === 'remove' ? fact.at : undefined)
    this.deposed = this.expelled ? [] : last.filter(grant => !this.everLost.has(asMember(grant)))
  }

  start({ grants, anyRoles, former = [] }: Consent): void {
    const present = former.filter(grant => this.epoch?.grants.includes(grant) && !this.removedAt.has(grant))
    this.vouched = [...new Set([...this.vouched, ...present])]
    const roles = anyRoles ? (this.epoch?.grants.filter(grant => !isMember(grant)) ?? []) : []
    this.#allow([...grants, ...roles].filter(grant => !this.removedAt.has(grant)))
  }

  /** The server may choose the next admin among the members, but not with a state from before a dismissal. */
  succeed(): void {
    const { epoch, removedAt } = this
    if ([...this.allowed].some(isAdmin)) this.deposed = []
    if (!epoch || !this.#isVacant) return
    this.#allow(epoch.grants.filter(grant => isAdmin(grant) && epoch.at >= (removedAt.get(grant) ?? 0)))
  }

  get #isVacant(): boolean {
    return this.incumbents.size + this.deposed.length === 0
  }

  #join(epoch: Epoch): void {
    const lost = this.epoch?.grants.filter(grant => !epoch.grants.includes(grant)) ?? []
    this.#forbid(lost, this.expelled ? undefined : epoch.at)
    this.epoch = epoch
  }

  #passOn(epoch: Epoch): void {
    if (this.#may(epoch, 'add')) this.welcomed = epoch.grants.filter(grant => !this.removedAt.has(grant))
    const passesOn = this.#signs(epoch) && epoch.profile.hash !== this.usurpedProfile
    if (passesOn || this.#may(epoch, 'profile')) this.profiles.add(epoch.profile.hash)
  }

  #commit(epoch: Epoch): void {
    const { grants: before, profile } = epoch.parent!
    const gained = epoch.grants.filter(grant => !before.includes(grant))
    const lost = before.filter(grant => !epoch.grants.includes(grant))
    const granted = gained.filter(grant => this.#may(epoch, isMember(grant) ? 'add' : 'nothing'))
    if (profile !== epoch.profile) {
      const mayRename = this.#may(epoch, 'profile')
      this.usurpedProfile = mayRename || this.#isVacant ? undefined : epoch.profile.hash
      if (mayRename) this.profiles.add(epoch.profile.hash)
    }
    if (lost.includes(OWN) && this.#may(epoch, 'add') && this.#may(epoch, 'remove')) {
      this.expelled = true
      this.usurpedProfile = undefined
      this.incumbents.clear()
    }
    this.epoch = epoch
    this.#forbid(lost, epoch.at)
    this.#allow(granted.filter(grant => epoch.at > (this.removedAt.get(grant) ?? 0)))
  }

  #signs({ signer }: Epoch): boolean {
    return signer !== undefined && isGenuine(signer) && this.#holds(`member ${signer.did}`)
  }

  #may(epoch: Epoch, action: string): boolean {
    return this.#signs(epoch) && (this.#holds(`admin ${epoch.signer!.did}`) || this.#holds(`open ${action}`))
  }

  #holds(grant: Grant): boolean {
    return this.allowed.has(grant) && !this.barred.has(grant)
  }

  #allow(grants: Grant[]): void {
    for (const grant of [...grants.filter(isMember), ...grants.filter(grant => !isMember(grant))]) {
      if (!this.epoch?.grants.includes(grant) || (isAdmin(grant) && !this.allowed.has(asMember(grant)))) continue
      this.allowed.add(grant)
      this.removedAt.delete(grant)
    }
  }

  #forbid(grants: Grant[], madeAt?: number): void {
    this.welcomed = this.welcomed.filter(grant => !grants.includes(grant))
    this.vouched = this.vouched.filter(grant => !grants.includes(grant))
    for (const grant of grants.filter(grant => grant !== OWN)) {
      if (madeAt) this.removedAt.set(grant, Math.max(madeAt, this.removedAt.get(grant) ?? 0))
      for (const lost of [grant, asAdmin(grant)]) {
        this.allowed.delete(lost)
        this.incumbents.delete(lost)
        this.everLost.add(lost)
      }
    }
  }
}

export class Judge {
  /** Whether the device has had more than the server's word that the conversation is protected. */
  knowsProtection = false
  #verdict = new Verdict()
  /** A start counts from the latest join, so the judge keeps the verdict of that time, and the facts since. */
  #joined = new Verdict()
  #since: Fact[] = []
  #consents: Consent[] = []
  #bookmarks: Consent[] = []
  #hasRoster = false
  #hasEncrypted = false
  /** The last state in which each account could write, as a value of `entered`. */
  readonly #wroteIn = new Map<Grant, number>()
  /** The last state that had each grant. An approval counts up to there, even if it comes later. */
  readonly #lastIn = new Map<Grant, number>()

  allows = (grant: Grant) => this.#verdict.allowed.has(grant)
  allowsProfile = (hash: string) => this.#verdict.profiles.has(hash)
  /** `entered` is that of the time when the device read the message. */
  allowsMessage = (did: string, entered: number) => (this.#wroteIn.get(`member ${did}`) ?? -1) >= entered

  get entered(): number {
    return this.#verdict.entered
  }

  learn(fact: Fact): void {
    this.knowsProtection = true
    this.#apply(fact)
    if (fact.kind === 'join') {
      this.#joined = this.#verdict.copy()
      this.#since = []
      this.#start()
    } else {
      this.#since.push(fact)
    }
  }

  /** The user has created or accepted this, or its predecessor. */
  consent(consent: Consent): void {
    this.#consents.push(consent)
    this.#start()
  }

  /** The device was shown a bookmark that its own account has signed for this conversation. */
  bookmark(grants: Grant[], signedIn?: Epoch, former?: Grant[]): void {
    this.knowsProtection = true
    if (this.#hasEncrypted && !this.#mayStart) return
    this.#bookmarks.push({ grants, signedIn, former })
    this.#start()
    this.#apply()
  }

  /** The device was shown these commits. A bookmark of the state before them justifies what its signer would have. */
  retraced(path: Epoch[]): void {
    for (const { grants, signedIn } of this.#bookmarks.filter(({ signedIn }) => signedIn === path[0]!.parent)) {
      const copy = Object.assign(new Verdict(), { epoch: signedIn, barred: new Set(this.#verdict.removedAt.keys()) })
      copy.start({ grants })
      copy.incumbents = new Set([...copy.allowed].filter(isAdmin))
      copy.succeed()
      for (const epoch of path) {
        copy.learn({ kind: 'commit', epoch })
        copy.succeed()
      }
      this.learn({ kind: 'retraced', grants: [...copy.allowed] })
    }
  }

  encrypted(): void {
    this.#hasEncrypted = true
    if (!this.#mayStart) this.#bookmarks = []
  }

  /** The device has a roster, and no lookup can end it. */
  started(holdsConsent: boolean): void {
    if (this.#mayStart) this.#hasEncrypted = false
    this.#hasRoster = true
    this.#verdict.expelled = this.#joined.expelled = false
    if (!holdsConsent) this.#consents = []
  }

  get isExpelled(): boolean {
    return this.#verdict.expelled
  }

  left(): void {
    const { removedAt, everLost, entered } = this.#verdict
    this.#verdict = Object.assign(new Verdict(), { removedAt, everLost, entered })
    this.#joined = this.#verdict.copy()
    this.#since = []
    this.#consents = []
    this.#bookmarks = []
    this.#hasRoster = false
  }

  get #mayStart(): boolean {
    return !this.#hasRoster || this.#verdict.expelled
  }

  #start(): void {
    if (this.#hasRoster && !this.#joined.expelled) return
    const starts = [...this.#consents, ...this.#bookmarks]
    const verdict = (this.#verdict = this.#joined.copy())
    for (const start of starts) verdict.start(start)
    const isCertain = (grant: Grant) => !verdict.everLost.has(grant) && starts.every(s => s.grants.includes(grant))
    const admins = [...verdict.allowed].filter(
      grant => isAdmin(grant) && isCertain(grant) && isCertain(asMember(grant)),
    )
    verdict.deposed = []
    verdict.incumbents = new Set(this.#hasRoster || starts.length === 0 ? [] : admins)
    this.#apply()
    for (const fact of this.#since) this.#apply(fact)
  }

  #apply(fact?: Fact): void {
    if (fact) this.#verdict.learn(fact)
    for (const bookmark of this.#bookmarks) this.#verdict.start(bookmark)
    this.#verdict.succeed()
    const { allowed, welcomed, vouched, entered } = this.#verdict
    for (const grant of this.#verdict.epoch?.grants ?? []) this.#lastIn.set(grant, entered)
    for (const grant of fact?.kind === 'approve' ? fact.grants : [])
      this.#wroteIn.set(grant, Math.max(this.#lastIn.get(grant) ?? -1, this.#wroteIn.get(grant) ?? -1))
    for (const grant of [...allowed, ...welcomed, ...vouched])
      this.#wroteIn.set(grant, Math.max(entered, this.#wroteIn.get(grant) ?? 0))
  }
}
