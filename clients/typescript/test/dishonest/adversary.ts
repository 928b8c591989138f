// The keys of the dishonest server, and everything that it can read with them.
import { tsMls, type Group, type Signer } from '@catbird/client'
import { fromUtf8 } from '../../src/base/bytes.js'
import type { KeyPackage } from '../../src/mls/engine.js'
import type { Entry } from './logs.js'
import { placeOf } from './witness.js'

export const engine = await tsMls()

/** An epoch for which the server has the keys of `signer`'s leaf. `groupInfo` tells it from others of that number. */
export type Spy = { signer: Signer; group: Group; groupInfo?: Uint8Array }

type Seen = Pick<Entry, 'messageType' | 'message' | 'groupInfo' | 'welcome'>

export class Adversary {
  readonly spies: Spy[] = []
  readonly #keyPackages: (KeyPackage & { signer: Signer })[] = []
  readonly #tried = new Map<Spy | undefined, Set<Seen>>()

  async createKeyPackage(signer: Signer): Promise<Uint8Array> {
    const keyPackage = await engine.createKeyPackage(signer)
    this.#keyPackages.push({ ...keyPackage, signer })
    return keyPackage.message
  }

  /** Tries every welcome with every key package, and every commit in every epoch that it has reached. */
  async follow(entries: Seen[]): Promise<void> {
    for (const entry of entries.filter(({ messageType }) => messageType === 'commit')) {
      const { welcome, message, groupInfo } = entry
      for (const keyPackage of welcome && this.#isNew(undefined, entry) ? this.#keyPackages : []) {
        const joined = await engine.join(welcome!.message, [keyPackage]).catch(() => undefined)
        if (joined) this.spies.push({ signer: keyPackage.signer, group: joined.group, groupInfo })
      }
      for (const spy of this.#spiesFor(message).filter(spy => this.#isNew(spy, entry))) {
        const result = await spy.group.process(message).catch(() => undefined)
        if (result?.kind === 'commit') this.spies.push({ signer: spy.signer, group: result.group, groupInfo })
      }
    }
  }

  /** Returns each text that one of the keys decrypts. */
  async read(entries: Seen[]): Promise<{ text: string; reader: Signer }[]> {
    await this.follow(entries)
    const texts = []
    for (const { message } of entries.filter(({ messageType }) => messageType === 'app')) {
      for (const { group, signer } of this.#spiesFor(message)) {
        const result = await group.process(message).catch(() => undefined)
        if (result?.kind === 'application') texts.push({ text: fromUtf8(result.data), reader: signer })
      }
    }
    return texts
  }

  #spiesFor(message: Uint8Array): Spy[] {
    const { convoId, epoch } = placeOf(message)
    return this.spies.filter(({ group }) => group.id === convoId && group.epoch === epoch)
  }

  #isNew(spy: Spy | undefined, entry: Seen): boolean {
    const tried = this.#tried.get(spy) ?? new Set()
    this.#tried.set(spy, tried)
    return !tried.has(entry) && Boolean(tried.add(entry))
  }
}
