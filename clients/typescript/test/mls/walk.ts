import assert from 'node:assert/strict'
import { ratchetTreeFromExtension } from 'ts-mls/groupInfo.js'
import { toUtf8 } from '../../src/base/bytes.js'
import { EngineMember, type Change, type Member } from './member.js'
import { decodeAs, engine } from './support.js'
import type { Validator } from './validator.js'

const MAX_MEMBERS = 9

const treeOf = (change: Change) => ratchetTreeFromExtension(decodeAs('mls_group_info', change.groupInfo).groupInfo)!

/**
 * Applies random changes to a group of current devices and others. After each, a message must reach everybody.
 * The validator must accept each commit, and each GroupInfo as the start of a group.
 */
export class Walk {
  /** How often each kind of member has done what, such as "add by current". */
  readonly counts = new Map<string, number>()
  #members: Member[] = []
  #last!: Change
  #doing = ''

  constructor(
    private seed: number,
    private readonly createOther: () => Promise<Member>,
    private readonly validator?: Validator,
  ) {}

  async run(steps: number) {
    const { seed } = this
    const creator = await EngineMember.create('current', engine)
    await creator.createGroup()
    this.#members = [creator]
    this.#last = await creator.commit([], [])
    await this.validator?.check({ groupInfo: this.#last.groupInfo })
    for (let step = 1; step <= steps; step++) {
      try {
        this.#doing = 'choosing a change'
        await this.#change()
        await this.#chat(toUtf8(`step ${step}`))
      } catch (cause) {
        throw new Error(`seed ${seed}, step ${step}: ${this.#doing} failed`, { cause })
      }
    }
    for (const member of this.#members) await member.close()
  }

  #change() {
    const size = this.#members.length
    const grow = size < MAX_MEMBERS ? [this.#add, this.#joinExternally] : []
    const shrink = size > 2 ? [this.#remove, this.#emptyLeftHalf] : size > 1 ? [this.#remove] : []
    return this.#pick([...grow, ...grow, ...shrink, this.#update, this.#rejoin]).call(this)
  }

  async #add() {
    const added = [await this.#create()]
    if (this.#random(3) === 0) added.push(await this.#create())
    const by = this.#begin('add', this.#pick(this.#members))
    await this.#deliver(by, await by.commit(await Promise.all(added.map(m => m.keyPackage())), []))
    for (const member of added) await this.#begin('welcome', member).join(this.#last.welcome!)
    this.#members.push(...added)
  }

  async #joinExternally() {
    const member = await this.#create()
    await this.#deliver(member, await this.#begin('external join', member).joinExternally(this.#last.groupInfo))
    this.#members.push(member)
  }

  /** Replaces a leaf by external commit. core-crypto cannot do that while it is in the group. */
  async #rejoin() {
    const member = this.#pick(this.#members)
    if (!(member instanceof EngineMember)) return this.#update()
    await this.#deliver(member, await this.#begin('rejoin', member).joinExternally(this.#last.groupInfo))
  }

  async #update() {
    const by = this.#pick(this.#members)
    if (by instanceof EngineMember && by.kind === 'released' && this.#random(4) === 0)
      this.#begin('upgrade', by).upgrade(engine)
    await this.#deliver(by, await this.#begin('update', by).commit([], []))
  }

  #remove() {
    return this.#removeAll([this.#pick(this.#members)])
  }

  /** Leads to a blank root, which single removals rarely do. */
  #emptyLeftHalf() {
    const tree = treeOf(this.#last)
    const left = tree.slice(0, tree.length >> 1).map(node => {
      const credential = node?.nodeType === 'leaf' ? node.leaf.credential : undefined
      return credential?.credentialType === 'basic' ? Buffer.from(credential.identity).toString() : ''
    })
    const removed = this.#members.filter(member => left.some(identity => identity.startsWith(member.did)))
    return removed.length > 0 ? this.#removeAll(removed) : this.#remove()
  }

  async #removeAll(removed: Member[]) {
    this.#members = this.#members.filter(member => !removed.includes(member))
    const by = this.#begin('removal', this.#pick(this.#members))
    await this.#deliver(by, await by.commit([], removed))
    const tree = treeOf(this.#last)
    if (this.#members.some(m => m.kind !== by.kind) && !tree[tree.length >> 1]) this.#count(`blank root by ${by.kind}`)
    for (const member of removed) await member.close()
  }

  async #deliver(by: Member, change: Change) {
    this.#last = change
    await this.validator?.check({ commit: change.message, groupInfo: change.groupInfo })
    await this.validator?.check({ groupInfo: change.groupInfo })
    for (const member of this.#members) if (member !== by) await member.process(change.message)
  }

  async #chat(data: Uint8Array) {
    const sender = this.#pick(this.#members)
    this.#doing = `a message by ${sender.kind} after ${this.#doing}`
    const message = await sender.encrypt(data)
    for (const member of this.#members) if (member !== sender) assert.deepEqual(await member.process(message), data)
  }

  #create() {
    return this.#random(2) === 0 ? EngineMember.create('current', engine) : this.createOther()
  }

  #begin<M extends Member>(operation: string, member: M) {
    this.#doing = `${operation} by ${member.kind}`
    this.#count(this.#doing)
    return member
  }

  #count(event: string) {
    this.counts.set(event, (this.counts.get(event) ?? 0) + 1)
  }

  #pick<T>(list: T[]) {
    return list[this.#random(list.length)]!
  }

  /** A linear congruential generator. Its high bits are the better ones. */
  #random(limit: number) {
    this.seed = (Math.imul(this.seed, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((this.seed / 2 ** 32) * limit)
  }
}
