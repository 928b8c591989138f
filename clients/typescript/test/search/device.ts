// The client's guard, starts and bookmarks, with a store in memory and without a network.
import type { Context } from '../../src/account/context.js'
import type { Task } from '../../src/base/async.js'
import { equal, toBase64 } from '../../src/base/bytes.js'
import type { DeviceKey, Engine, Followed, Group } from '../../src/mls/engine.js'
import type { ConversationInfo } from '../../src/model/types.js'
import { encodeRoster, hashOfContext, signBookmark } from '../../src/protection/bookmark.js'
import type { Grant } from '../../src/protection/grants.js'
import { fieldsOf, type Patch } from '../../src/state/patch.js'
import { emptySnapshot, type Snapshot } from '../../src/state/snapshot.js'
import type { State } from '../../src/state/state.js'
import type { TaskContext } from '../../src/messages/taskcontext.js'
import { fetchBookmark } from '../../src/trust/bookmarks.js'
import { Guard } from '../../src/trust/guard.js'
import { Starts } from '../../src/trust/starts.js'
import type { Trust } from '../../src/trust/trust.js'
import { Writers } from '../../src/trust/writers.js'
import { commitOf, contextOf, groupOf, isGenuine, leafOf, SELF, type Epoch } from './epochs.js'

export const CONVO = 'convo'

const signer = { ...leafOf(SELF), privateKey: new Uint8Array() }
const viewOf = (epoch: Epoch) => ({ leaves: groupOf(epoch).peers, extension: groupOf(epoch).extension })
const followedTo = (epoch: Epoch): Followed => ({
  state: contextOf(epoch),
  sender: epoch.signer,
  before: viewOf(epoch.parent ?? epoch),
  after: viewOf(epoch),
})

/** Returns a response of getBookmark. `signed` is what the key has really signed, except for `former` if that `isAppended`. */
export async function bookmarkOf(
  key: DeviceKey,
  signed: { convoId: string; grants: Grant[]; epoch?: Epoch; former?: string[]; isAppended?: boolean },
  grants: Grant[],
) {
  const { epoch, former, isAppended } = signed
  const signedIn = epoch && { epoch: epoch.number, hash: hashOfContext(contextOf(epoch)), former }
  const sign = ({ signatureKey }: DeviceKey, label: string) =>
    Promise.resolve(isAppended && label.endsWith('Former') ? leafOf('mallory').signatureKey : signatureKey)
  const engine = { sign } as unknown as Engine
  const bookmark = await signBookmark(engine, { ...signer, ...key }, signed.convoId, encodeRoster(signed), signedIn)
  return { bookmark: toBase64(bookmark!), roster: toBase64(encodeRoster({ grants })) }
}

export class Device {
  readonly self = SELF
  current: Snapshot = emptySnapshot(CONVO)
  /** The accounts whose PDS does not answer. */
  readonly unreachable = new Set<string>()
  readonly guard: Guard
  readonly starts: Starts
  readonly writers = new Writers(SELF, this, () => undefined)
  /** The commits that the server offers as those since the bookmark. */
  path: Epoch[] = []
  /** The epoch whose commit the device reads. */
  next?: Epoch

  /** `onPath` gets the commits that the device has fetched. */
  constructor(private readonly onPath: (path: Epoch[]) => void) {
    const follow = (state: Uint8Array) =>
      this.next?.parent && equal(state, contextOf(this.next.parent))
        ? Promise.resolve(followedTo(this.next))
        : Promise.reject(new Error('the commit does not continue the state'))
    const engine = { follow }
    const wait = (work: (device: object) => unknown) => work(this.#network())
    const lookups = { retryIn: () => 0 }
    const context = { signer, engine, protection: 'preferred', lookups, lifetime: {}, wait } as unknown as TaskContext
    const task = { wake() {}, wakeWithin() {} } as unknown as Task
    // An inviter always answers, because the wait for one ends by the clock.
    const checkSender = async (key: DeviceKey) =>
      this.unreachable.has(key.did) && key !== this.current.offer?.by ? undefined : isGenuine(key)
    const trust = { mayLookUp: true, checkSender } as unknown as Trust
    this.starts = new Starts(context, this as unknown as State, trust, task, { settled: async () => undefined })
    this.guard = new Guard(context, this as unknown as State, trust, this.starts, task)
    this.setInfo({ accepted: true, protected: true, invitedBy: 'alice' })
  }

  update(...patches: (Patch | false | undefined)[]): void {
    const { info, news: _news, ...fields } = fieldsOf(patches, this)
    Object.assign((this.current = { ...this.current }), fields)
    if (info) this.setInfo(info)
  }

  readonly ensure = this.update

  setInfo(info: Partial<ConversationInfo>): void {
    this.current = { ...this.current, info: { ...this.current.info, ...info } }
  }

  setGroup(group: Group | undefined): void {
    this.current = { ...this.current, group, observed: undefined }
    if (group) this.setInfo({ protected: group.extension !== undefined })
  }

  /** Reads a commit without the keys of its epoch. */
  async observe(epoch: Epoch): Promise<void> {
    this.next = epoch
    const patch = await this.guard.notePublic(commitOf(epoch))
    this.setGroup(undefined)
    this.update(patch)
  }

  /** Returns what the device needs to fetch and verify `path`. */
  #network() {
    const { path, unreachable } = this
    const call = async (method: string, { fromEpoch, toEpoch }: { fromEpoch: number; toEpoch: number }) => {
      if (method === 'getPublicState') {
        const groupContext = path[0] ? toBase64(contextOf(path[0].parent!)) : ''
        return { groupContext, ratchetTree: '', confirmationTag: '' }
      }
      const commits = this.path.splice(0).slice(0, toEpoch - fromEpoch + 1)
      if (commits.length > 0) this.onPath(commits)
      return { commits: commits.map(epoch => ({ commitData: { $bytes: toBase64(contextOf(epoch)) } })) }
    }
    const all = [...path]
    async function follow(_: Uint8Array, message: Uint8Array): Promise<Followed> {
      return followedTo(all.find(other => equal(contextOf(other), message))!)
    }
    const hasSigned = async (key: DeviceKey) =>
      unreachable.has(key.did) ? Promise.reject(new Error('the PDS is down')) : isGenuine(key)
    return {
      api: { background: () => ({ call }), pace: { lookup: () => ({ end() {} }) } },
      engine: { observe: async () => new Uint8Array(), follow },
      lookups: { hasSigned },
    }
  }

  async readBookmark(response: object): Promise<void> {
    const context = {
      signer,
      api: { background: () => ({ call: async () => response }) },
      engine: { verify: async (key: DeviceKey, _: string, __: unknown, by: Uint8Array) => equal(key.signatureKey, by) },
      lookups: { hasSigned: async (key: DeviceKey) => equal(key.signatureKey, leafOf(key.did).signatureKey) },
    }
    const vouched = await fetchBookmark(context as unknown as Context, CONVO)
    if (vouched) this.update(this.starts.noteVouched(vouched))
  }
}
