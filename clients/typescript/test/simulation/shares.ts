// Groups share their history, or do not. At the end of a run, a latecomer joins and shows what it has got.
import { maySetTimer, type Conversation, type MessageEntry } from '@catbird/client'
import { Reader } from '../../src/base/tls.js'
import { idOf, meaningOf } from '../../src/content/meaning.js'
import { lacksRight, pickChat, type Action } from './actions.js'
import { hasReceived } from './archives.js'
import { inRealTime } from './clock.js'
import type { Device } from './device.js'
import type { Until } from './endings.js'
import { Guest } from './guest.js'
import { hasHappened, isProfileLost } from './lacks.js'
import type { Sent } from './ledger.js'
import { profileRefusals } from './pins.js'
import { screenOf } from './polls.js'
import { messageRefusals } from './posts.js'
import type { World } from './world.js'

/** The setting is mostly on, in the runs that have it at all. */
const toggle: Action = (world, random) => {
  const choice = world.mayShare ? pickChat(world, random) : undefined
  if (!choice) return undefined
  const { device, chat } = choice
  const history = !chat.info.history
  if (!chat.info.protected || !maySetTimer(chat.info, device.account.did) || !(history || random.chance(0.5)))
    return undefined
  const what = `turns the shared history of ${chat.id} ${history ? 'on' : 'off'}`
  return world.call(device, what, profileRefusals(world, device, chat), () => chat.setProfile({ history }))
}

/** An admin takes the offer to share with new devices. The call is not queued, so temporary failures reach the app. */
const share: Action = (world, random) => {
  const offers = world.remaining.flatMap(device =>
    (device.client?.conversations() ?? []).flatMap(chat => (chat.info.toShareWith ? [{ device, chat }] : [])),
  )
  const offer = random.pick(offers)
  if (!offer) return undefined
  const { device, chat } = offer
  const [usual, lacked] = [messageRefusals(world, device, chat), lacksRight(world, device, chat)]
  const mayFail = (code: string) =>
    usual(code) || code === 'TargetNotMember' || (code === 'NotAuthorized' && (lacked() || !chat.info.history))
  return world.call(device, `shares the history of ${chat.id}`, mayFail, () =>
    chat.shareHistory().catch((error: unknown) => {
      if (!(error as { temporary?: boolean }).temporary) throw error
    }),
  )
}

export const shareActions = [toggle, share, share]

/** Only a post that was written with the setting on, and that does not disappear, is ever shared. */
export const mayBeShared = ({ draft, settings }: Sent, { sharedBy, expiresAt }: MessageEntry) =>
  sharedBy !== undefined && draft !== undefined && !expiresAt && settings?.has(true) === true

/** Reports whether an undisturbed share of the device must have the message. */
function mustBeShared(world: World, sharer: Device, { info }: Conversation, sent: Sent, entry: MessageEntry): boolean {
  const isEdited = world.amendments.some(({ kind, target }) => kind === 'edit' && target === sent)
  const hasProof = sent.draft !== undefined && sent.settings?.has(false) === false && !sent.sentAgain && !isEdited
  const isGenuine = !world.ledger.hasLostKey(sent.device) && !hasHappened(world, 'restore', 'rollback')
  const lasts = !sent.withdrawn && !entry.expiresAt && info.members.includes(entry.sender)
  // The sharer may have missed an edit in a later gap, or while its account was out of the group.
  const period = world.groups.get(info.id)?.memberships.get(sharer.account)?.period
  const hasGap = info.gaps.some(gap => gap.reason !== 'restored' && gap.toSeq > (entry.seq ?? 0))
  const isCurrent = !hasGap && period !== undefined && period.from < sent.from
  return info.history === true && hasProof && isGenuine && lasts && isCurrent && hasReceived(sharer, sent)
}

/**
 * The devices' clocks are five times as fast as the server's, so a proof can be dated after the latecomer's arrival,
 * who then expects it in the log. Returns the messages with such a proof, or with such an edit or reaction.
 */
async function datedAfter(time: number, { client }: Device, convoId: string): Promise<Set<string>> {
  const ids = new Set<string>()
  let cursor: string | undefined
  do {
    const page = await client?.gateway.call('exportMessages', convoId, cursor)
    for (const item of page?.messages ?? [])
      if (item.proof && new Reader(item.proof.bytes).integer(8) >= time)
        ids.add(meaningOf(item, 0).target ?? idOf(item, convoId))
    cursor = page?.cursor
  } while (cursor !== undefined)
  return ids
}

/** Returns what the latecomer shows, or lacks, compared with the device that has added it. */
async function differences(world: World, sharer: Device, own: Conversation, theirs: Conversation, late: Set<string>) {
  const problems: string[] = []
  const shared: string[] = []
  for (const sent of world.ledger.sent.values()) {
    if (sent.id === undefined || !world.consent.lineage(own.id).includes(sent.convo)) continue
    const [original, entry] = [await sharer.entry(own.id, sent.id), await theirs.entry(sent.id)]
    if (!entry || entry.deleted) {
      if (original && sent.convo === own.id && !late.has(sent.id) && mustBeShared(world, sharer, own, sent, original))
        problems.push(`lacks ${sent.text}`)
    } else if (!own.info.history || !mayBeShared(sent, entry)) problems.push(`reads ${sent.text}`)
    else if (late.has(sent.id)) continue
    else if (entry.text !== original?.text || entry.sender !== original.sender)
      problems.push(`shows ${sent.text} as "${entry.text}" of ${entry.sender}`)
    else shared.push('shared messages')
  }
  for (const { id, question } of world.polls) {
    const screen = id === undefined ? undefined : await screenOf(theirs, id)
    if (id === undefined || !screen) continue
    const { totals } = (await sharer.clock.run(() => screenOf(own, id))) ?? {}
    if (!own.info.history) problems.push(`reads ${question}`)
    else if (late.has(id)) continue
    else if (screen.totals !== undefined && screen.totals !== totals)
      problems.push(`shows ${screen.totals} for ${question}, and not ${String(totals)}`)
    else if (screen.totals !== undefined) shared.push('shared totals')
  }
  const hasOtherPins = theirs.info.pins?.join() !== own.info.pins?.join()
  if (hasOtherPins && !isProfileLost(world, own.id)) problems.push('has other pins')
  return { problems: problems.map(problem => `the latecomer in ${own.id} ${problem}`), shared }
}

/** An admin of each protected group adds an account that has never been there. Call it once everything has settled. */
export async function addLatecomer(world: World, until: Until): Promise<void> {
  const guest = new Guest(world, 'latecomer')
  const client = await inRealTime(() => guest.open())
  const visit = async (device: Device, own: Conversation) => {
    const late = await datedAfter(inRealTime(Date.now), device, own.id)
    const add = () => own.add(guest.account.did).then(() => own.post('welcome'))
    if (!(await world.call(device, `adds the latecomer to ${own.id}`, () => false, add)))
      throw new Error(world.problems.join('\n'))
    const isInvited = () => client.conversations().some(({ id, info }) => id === own.id && info.status === 'active')
    await until(() => (isInvited() ? [] : [`the latecomer is not invited to ${own.id}`]))
    const theirs = client.conversation(own.id)
    await theirs.accept()
    await until(() => (theirs.info.messageCount > 0 ? [] : [`the latecomer reads nothing in ${own.id}`]))
    let shared: string[] = []
    await until(async () => {
      const found = await differences(world, device, own, theirs, late)
      shared = found.shared
      return found.problems
    })
    world.tally.judged.push(`latecomers with the setting ${own.info.history ? 'on' : 'off'}`, ...shared)
  }
  try {
    for (const id of world.groups.keys()) {
      const device = world.remaining.find(d => {
        const info = d.chat(id)?.info
        return info?.protected && info.status === 'active' && info.admins.includes(d.account.did)
      })
      const own = device?.chat(id)
      if (device && own) await visit(device, own)
    }
  } finally {
    await client.close()
  }
}
