// What users do with typed messages and direct conversations.
import type { Conversation, Message } from '@catbird/client'
import { inviteRefusals, pickChat, refusals, type Action } from './actions.js'
import { codeOf, INTERRUPTED, type Device } from './device.js'
import { fileActions } from './files.js'
import type { Sent } from './ledger.js'
import type { Random } from './random.js'
import type { World } from './world.js'

export type Draft = Omit<Exclude<Parameters<Conversation['post']>[0], string>, 'text'>

/** A call that changes a message. */
export interface Amendment {
  kind: 'edit' | 'delete' | 'react' | 'unreact'
  target: Sent
  by: Device
  /** The new text of an edit. */
  text?: string
  resolved: boolean
  /** Whether the call has failed for good, so that nothing of it is left in the outbox. */
  refused?: boolean
  /** Whether its device could no longer send. A deletion then leaves the ciphertext on the server. */
  mayBeLate?: boolean
}

interface Target {
  device: Device
  chat: Conversation
  message: Message
  sent: Sent
}

const EMOJI = '👍'

/** Picks one of the latest messages that a device has shown. */
export function pickTarget(
  world: World,
  random: Random,
  fits: (target: Target) => boolean = () => true,
): Target | undefined {
  const choice = pickChat(world, random)
  if (!choice) return undefined
  const { device, chat } = choice
  const targets = (device.shown.get(chat.id) ?? []).flatMap(message => {
    const sent = world.ledger.sent.get(message.text)
    return sent ? [{ device, chat, message, sent }] : []
  })
  return random.pick(targets.filter(fits).slice(-4))
}

const isAuthor = ({ device, message }: Target) => message.sender === device.account.did

/** Returns the errors that any message may have which the device sends now. */
export function messageRefusals(world: World, device: Device, chat: Conversation): (code: string) => boolean {
  const { ledger } = world
  const usual = refusals(world, device, chat)
  const call = { convo: chat.id, device: device.name, account: device.account.name, from: ledger.now() }
  return outcome => usual(outcome) || ledger.allows({ ...call, to: ledger.now(), text: '', outcome, seqs: new Set() })
}

export function amend(
  world: World,
  target: Target,
  kind: Amendment['kind'],
  call: (id: string) => Promise<void>,
  text?: string,
) {
  const { device, chat, message, sent } = target
  const amendment: Amendment = { kind, target: sent, by: device, text, resolved: false }
  world.amendments.push(amendment)
  const usual = messageRefusals(world, device, chat)
  if (kind === 'delete') sent.deletedAt ??= world.ledger.now()
  // A clock that is ahead hides the messages under a timer until the server has answered.
  const mayBeHidden = () => device.clock.isAhead && world.withdrawals.settings.length > 0
  const isRefusal = (outcome: string) =>
    usual(outcome) ||
    (outcome === 'MessageNotFound' && (sent.withdrawn === true || mayBeHidden())) ||
    (outcome === 'NotAuthorized' && kind === 'delete' && !isAuthor(target)) // The role may be gone.
  return world.call(device, `calls ${kind} for ${sent.text} in ${chat.id}`, isRefusal, async () => {
    await call(message.id).catch((error: unknown) => {
      amendment.refused = !INTERRUPTED.includes(codeOf(error))
      if (kind === 'delete')
        world.ledger.causes.push({ kind: 'unfinishedDeletion', convo: chat.id, device: device.name })
      throw error
    })
    amendment.resolved = true
    amendment.mayBeLate = chat.info.status === 'removed' || chat.info.status === 'replaced'
  })
}

const reply: Action = (world, random) => {
  const target = pickTarget(world, random)
  return target?.device.send(target.chat.id, false, { replyTo: target.message.id })
}

const postDisappearing: Action = (world, random) => {
  const choice = pickChat(world, random)
  return choice?.device.send(choice.chat.id, false, { expiresIn: random.between(1, 4) })
}

const react: Action = (world, random) => {
  const target = pickTarget(world, random)
  if (!target) return undefined
  const { chat, device, sent } = target
  const kind = world.amendments.some(a => a.kind === 'react' && a.target === sent && a.by.account === device.account)
    ? 'unreact'
    : 'react'
  return amend(world, target, kind, id => chat[kind](id, EMOJI))
}

const edit: Action = (world, random) => {
  const target = pickTarget(world, random, found => isAuthor(found) && found.message.typed !== undefined)
  const text = `${target?.sent.text ?? ''} edited in step ${String(world.step)}`
  return target && amend(world, target, 'edit', id => target.chat.edit(id, text), text)
}

const remove: Action = (world, random) => {
  const mayDelete = (found: Target) => isAuthor(found) || found.chat.info.admins.includes(found.device.account.did)
  const target = pickTarget(world, random, mayDelete)
  if (!target) return undefined
  target.sent.withdrawn = true
  return amend(world, target, 'delete', id => target.chat.delete(id))
}

/** Two accounts start their direct conversation at the same time, and each sends a message there. */
const direct: Action = (world, random) => {
  const open = world.remaining.filter(device => device.client)
  const first = random.pick(open)
  const second = random.pick(open.filter(device => device.account !== first?.account))
  if (!first || !second) return undefined
  const start = async (device: Device, { account }: Device) => {
    world.consent.giveDirect(device.account, account)
    let id: string | undefined
    await world.call(
      device,
      `starts a direct conversation with ${account.name}`,
      inviteRefusals(world, [account]),
      async () => {
        id = (
          await device.client?.direct(account.did).catch((error: unknown) => {
            if (!(error as { temporary?: boolean }).temporary) throw error
          })
        )?.id
      },
    )
    if (id === undefined || device.retired) return
    const pair = [device.account.name, account.name].sort().join(' and ')
    if (!world.wasRestored && (world.directs.get(pair) ?? id) !== id)
      world.problems.push(`${pair} have two direct conversations`)
    world.directs.set(pair, id)
    await device.send(id)
  }
  return Promise.all([start(first, second), start(second, first)])
}

/** An action that is listed several times is chosen more often. */
export const postActions = [
  reply,
  postDisappearing,
  ...fileActions,
  react,
  react,
  edit,
  edit,
  remove,
  remove,
  remove,
  direct,
]
