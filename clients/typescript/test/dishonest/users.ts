// What the honest users do. They never add or approve a corrupt account, but they accept every invitation.
import type { Conversation } from '@catbird/client'
import { tick } from './logs.js'
import type { Device, World } from './world.js'

type Action = (world: World, device: Device, chat: Conversation) => Promise<unknown> | undefined

export const send: Action = (world, { label }, chat) => {
  const text = `message ${world.texts.size} of ${label}`
  world.texts.set(text, { writtenAt: tick(), readers: [] })
  return chat.send(text)
}

/** A user who is told of an honest inviter relies on that. Any other user reads the list of members. */
export const accept: Action = (world, { judgeOf }, chat) => {
  const { invitedBy, members } = chat.info
  const judge = judgeOf(chat.id)
  const relies = invitedBy !== undefined && !world.isCorrupt(invitedBy)
  judge.start(relies ? () => judge.invitedWith.flatMap(start => [...start()]) : () => members)
  world.trace.push(`    invited by ${world.nameOf(invitedBy)}, with ${members.map(world.nameOf).join()}`)
  return chat.accept()
}

export async function remove({ judgeOf }: Device, chat: Conversation, did: string): Promise<void> {
  const fact = { kind: 'remove' as const, did, at: tick(), succeeded: false }
  judgeOf(chat.id).learn(fact)
  await chat.remove(did)
  fact.succeeded = true
}

export const actions: Record<string, Action> = {
  send,
  updateKeys: (_, __, chat) => chat.updateKeys(),
  add({ erin }, { judgeOf }, chat) {
    judgeOf(chat.id).learn({ kind: 'allow', dids: [erin.did] })
    return chat.add(erin.did)
  },
  remove(world, device, chat) {
    const did = world.random.pick(chat.info.members.filter(world.isCorrupt))
    return did === undefined ? undefined : remove(device, chat, did)
  },
  approve(world, { judgeOf }, chat) {
    const dids = chat.info.unconfirmed?.members.filter(did => !world.isCorrupt(did))
    if (!dids?.length) return undefined
    judgeOf(chat.id).learn({ kind: 'allow', dids })
    return chat.approve({ members: dids, admins: [], permissions: [] })
  },
}
