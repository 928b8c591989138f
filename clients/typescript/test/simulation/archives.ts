// A device imports the archive of an older device of its account, while both go on.
import type { Conversation } from '@catbird/client'
import { exportHistory, importHistory, newRecoveryCode } from '@catbird/client/archive'
import type { Device } from './device.js'
import { keptBy } from './files.js'
import type { Sent } from './ledger.js'
import type { Random } from './random.js'
import { mayHaveTimer } from './withdrawals.js'
import type { World } from './world.js'

export interface Archive {
  to: Device
  code: string
  bytes: Uint8Array
  /** The messages that the old device had shown before the export, and those whose deletion it had applied. */
  kept: Sent[]
  deleted: Sent[]
  /** The ids of `kept` there. */
  ids: (string | undefined)[]
  /** The texts that the old device had received or imported by the end of the export. */
  texts: string[]
  /** The names of the files that it must have. */
  files: string[]
  /** When the first import began. A later one continues it, and does not store its files again. */
  begunAt?: number
  /** When the last import began, and whether it has resolved. */
  attempt?: { at: number; resolved: boolean }
}

const MAX_ENTRIES = 500
const neverFails = () => false

/** An archive is imported some steps after its export, so it can have messages that were deleted in between. */
export function moveHistory(world: World, random: Random): Promise<unknown> | undefined {
  const waiting = random.pick(world.archives.filter(({ to, attempt }) => to.client && !to.retired && !attempt))
  if (waiting) return random.chance(0.4) ? importArchive(world, waiting) : undefined
  const open = world.remaining.filter(device => device.client)
  const pairs = open.flatMap(to =>
    open.flatMap(from => (from.account === to.account && from.installedAt < to.installedAt ? [{ from, to }] : [])),
  )
  const isNew = ({ name }: Device) => world.ledger.causes.some(c => c.kind === 'newDevice' && c.device === name)
  const first = pairs.filter(({ to }) => isNew(to) && !world.archives.some(archive => archive.to === to))
  const pair = random.pick(first.length > 0 ? first : pairs)
  return pair && random.chance(first.length > 0 ? 0.7 : 0.1) ? exportArchive(world, pair.from, pair.to) : undefined
}

function exportArchive(world: World, from: Device, to: Device): Promise<unknown> {
  const { client } = from
  const messages = [...world.ledger.sent.values()]
  const kept = messages.filter(sent => hasReceived(from, sent) && !mayHaveTimer(world, sent.convo))
  const ids = kept.map(({ id }) => id)
  const deleted = messages.filter(sent => hasDeletion(world, from, sent))
  const code = newRecoveryCode()
  const withFiles = world.step % 3 > 0
  const files = withFiles ? keptBy(world, from) : []
  return world.call(from, `exports its history for ${to.name}`, neverFails, async () => {
    if (!client) return
    const bytes = new Uint8Array(await new Response(exportHistory(client, code, { files: withFiles })).arrayBuffer())
    const received = [...world.ledger.sent.values()].filter(sent => hasReceived(from, sent))
    const texts = [...received.map(({ text }) => text), ...archivedTexts(world, from)]
    world.archives.push({ to, code, bytes, kept, ids, deleted, texts, files: world.files.freed.has(from) ? [] : files })
  })
}

async function importArchive(world: World, archive: Archive): Promise<void> {
  const { to, bytes, code } = archive
  const attempt = { at: world.ledger.now(), resolved: false }
  archive.attempt = attempt
  const begunAt = (archive.begunAt ??= attempt.at)
  await world.call(to, 'imports an archive', neverFails, async () => {
    if (!to.client) return
    await importHistory(to.client, bytes, code)
    attempt.resolved = true
    for (const name of archive.files) world.files.keep(to, name, begunAt)
  })
  if (!attempt.resolved) archive.attempt = undefined // The user tries again.
}

/** Reports whether the device has the message from the server, and not only from an archive. */
export const hasReceived = ({ shown }: Device, { convo, id }: Sent) =>
  shown.get(convo)?.some(message => message.id === id) === true

export const archivedTexts = (world: World, device: Device) =>
  world.archives.flatMap(({ to, attempt, texts }) => (to === device && attempt ? texts : []))

/** Returns the messages that each device has only from an archive. They have no gap any more. */
export async function importedTexts(world: World): Promise<Map<Device, string[]>> {
  const imported = new Map<Device, string[]>()
  for (const to of new Set(world.archives.map(archive => archive.to))) {
    const texts: string[] = []
    for (const sent of world.ledger.sent.values())
      if (sent.id && !hasReceived(to, sent) && (await to.entry(sent.convo, sent.id))) texts.push(sent.text)
    imported.set(to, texts)
  }
  return imported
}

/** Only the author's deletions count, because the others depend on roles. */
function hasDeletion(world: World, { shown }: Device, { convo, id, account }: Sent): boolean {
  const author = world.accounts.find(({ name }) => name === account)?.did
  return (shown.get(convo) ?? []).some(
    ({ typed, sender }) => typed?.kind === 'deletion' && typed.target === id && sender === author,
  )
}

/** Returns the problems of the devices that have imported an archive. */
export async function archiveProblems(world: World): Promise<string[]> {
  const problems: string[] = []
  for (const archive of world.archives) {
    const { to, attempt } = archive
    if (to.retired) continue
    for (const chat of to.client?.conversations() ?? [])
      problems.push(...(await duplicates(to, chat)), ...(await misplaced(world, to, chat)))
    problems.push(...deletedTexts(world, archive))
    const forgot = world.ledger.causes.some(
      cause => cause.kind === 'rollback' && cause.device === to.name && cause.at > (attempt?.at ?? 0),
    )
    if (attempt?.resolved && !forgot) problems.push(...(await missing(archive)))
  }
  return problems
}

async function duplicates(device: Device, chat: Conversation): Promise<string[]> {
  const timeline = await device.clock.run(() => chat.timeline({ limit: MAX_ENTRIES }))
  const { entries } = timeline
  timeline.close()
  // An edit keeps the first word. One that is refused after a restart is a failed entry beside its message.
  const words = entries
    .filter(entry => entry.kind === 'message')
    .filter(({ status, text }) => status !== 'failed' || !text.includes(' edited '))
    .flatMap(({ text }) => /^<m\d+>/.exec(text) ?? [])
  return [words, entries.map(entry => entry.key)]
    .flatMap(list => list.filter((value, i) => list.indexOf(value) !== i))
    .map(value => `${device.name} has ${value} twice in the timeline of ${chat.id}`)
}

/** No imported message comes before an older one, unless that was repeated or held, and so may have arrived late. */
async function misplaced(world: World, device: Device, chat: Conversation): Promise<string[]> {
  if (world.ledger.causes.some(({ kind }) => kind === 'restore' || kind === 'rollback')) return []
  const mayBeHeld = (sent: Sent) =>
    world.devices.some(d => d.account === device.account && world.ledger.mayBeHeld(sent, d.name))
  const timeline = await device.clock.run(() => chat.timeline({ limit: MAX_ENTRIES }))
  const { entries } = timeline
  timeline.close()
  const all = [...world.ledger.sent.values()].filter(sent => sent.convo === chat.id && !sent.sentAgain)
  const shown = entries.flatMap(entry => {
    const sent = entry.kind === 'message' && all.find(({ id }) => id === entry.id)
    return sent ? [{ sent, at: entry.at }] : []
  })
  return shown.flatMap(({ sent, at }, i) => {
    const older = hasReceived(device, sent)
      ? undefined
      : shown.slice(i + 1).find(later => later.at < at && !mayBeHeld(later.sent))
    return older ? [`${device.name} shows the imported ${sent.text} before the older ${older.sent.text}`] : []
  })
}

/** A device cannot act on a deletion that neither it nor the archive has. */
function* deletedTexts(world: World, { to, deleted, attempt }: Archive): Generator<string> {
  const isOnlyArchive = world.archives.filter(archive => archive.to === to).length === 1
  for (const sent of world.ledger.sent.values()) {
    const wasLeftOut = attempt && isOnlyArchive && deleted.includes(sent) && !hasReceived(to, sent)
    if (!wasLeftOut && !hasDeletion(world, to, sent)) continue
    for (const [key, value] of to.values)
      if (Buffer.from(value).includes(sent.text)) yield `${to.name} has the deleted ${sent.text} in the record ${key}`
  }
}

async function missing({ to, kept, ids }: Archive): Promise<string[]> {
  const problems: string[] = []
  for (const [i, { convo, text, withdrawn }] of kept.entries())
    if (!withdrawn && !(await to.entry(convo, ids[i] ?? ''))) problems.push(`${to.name} has not imported ${text}`)
  return problems
}
