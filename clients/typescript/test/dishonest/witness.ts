// Watches a device's MLS engine, which shows exactly which commits it has processed before it encrypts a message.
import type { DeviceKey, Engine, Group, Leaf } from '@catbird/client'
import { readCharter } from '../../src/protection/extension.js'
import { parseHeader } from '../../src/mls/header.js'

type View = { leaves: Pick<Leaf, 'did'>[]; extension?: Uint8Array }

export interface Witness {
  /** Both lists have the members of a protected group. */
  processed(convoId: string, commit: Uint8Array, step: { signer?: Leaf; before: string[]; after: string[] }): void
  encrypts(convoId: string, data: Uint8Array): void
  decrypts(convoId: string, data: Uint8Array, isProtected: boolean): void
  joins(convoId: string, signer: DeviceKey | undefined, members: string[]): void
  /** Returns the result of `work`, during which the device is not idle. */
  busy<T>(work: Promise<T>): Promise<T>
}

/** Returns the group id and the epoch in the header of a commit or a message. Ids have fewer than 64 bytes. */
export function placeOf(message: Uint8Array): { convoId: string; epoch: number } {
  const bytes = Buffer.from(message)
  const end = 5 + bytes[4]!
  return { convoId: bytes.toString('hex', 5, end), epoch: Number(bytes.readBigUInt64BE(end)) }
}

/** Returns `target` with some of its members replaced. */
const override = <T extends object>(target: T, members: Partial<T>): T =>
  new Proxy({} as T, {
    get(_, name) {
      const value = members[name as keyof T] ?? target[name as keyof T]
      return typeof value === 'function' ? value.bind(target) : value
    },
  })

export function witnessed(engine: Engine, self: string, witness: Witness): Engine {
  const originals = new WeakMap<Group, Group>()
  const viewOf = ({ peers, extension }: Group): View => ({ leaves: [{ did: self }, ...peers], extension })
  const report = (message: Uint8Array, signer: Leaf | undefined, from: View, to: View) => {
    const [before, after] = [readCharter(from)?.members, readCharter(to)?.members]
    if (before && after) witness.processed(placeOf(message).convoId, message, { signer, before, after })
  }
  const watching = async <T extends { group: Group }>(work: Promise<T>): Promise<T> => {
    const result = await witness.busy(work)
    return { ...result, group: watch(result.group) }
  }

  function watch(group: Group): Group {
    const watched = override(group, {
      commit: (...args) => watching(group.commit(...args)),
      encrypt(data, authenticatedData) {
        witness.encrypts(group.id, data)
        return watching(group.encrypt(data, authenticatedData))
      },
      async process(message, options) {
        const result = await witness.busy(group.process(message, options))
        if (result.kind === 'removed') return result
        const signer = group.peers.find(leaf => leaf.index === parseHeader(message)?.senderIndex)
        if (result.kind === 'commit') report(message, signer, viewOf(group), viewOf(result.group))
        if (result.kind === 'application') witness.decrypts(group.id, result.data, group.extension !== undefined)
        return { ...result, group: watch(result.group) }
      },
    })
    originals.set(watched, group)
    return watched
  }

  return {
    ...engine,
    createGroup: async (...args) => watch(await witness.busy(engine.createGroup(...args))),
    createKeyPackage: (...args) => witness.busy(engine.createKeyPackage(...args)),
    checkKeyPackages: (messages, { group, ...options }) =>
      witness.busy(engine.checkKeyPackages!(messages, { ...options, group: group && originals.get(group) })),
    async join(welcome, keyPackages) {
      const joined = await watching(engine.join(welcome, keyPackages))
      witness.joins(joined.group.id, joined.signer, readCharter(viewOf(joined.group))?.members ?? [])
      return joined
    },
    joinExternally: (...args) => watching(engine.joinExternally(...args)),
    decode: state => watch(engine.decode(state)),
    decodeParts: parts => watch(engine.decodeParts!(parts)),
    async follow(state, message) {
      const followed = await witness.busy(engine.follow!(state, message))
      report(message, followed.sender, followed.before, followed.after)
      return followed
    },
  }
}
