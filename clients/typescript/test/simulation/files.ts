// What users do with files, and the checks that a kept file stays readable, and goes with its message.
import type { Attachment, Conversation, MessageEntry } from '@catbird/client'
import { pickChat, refusals, type Action } from './actions.js'
import { codeOf, type Device } from './device.js'
import type { Sent } from './ledger.js'
import type { World } from './world.js'

/** What is known of the files in one run. A file contains its name. */
export class Files {
  /** The files that a device has downloaded, sent or imported, by name, with the time. */
  readonly kept = new Map<Device, Map<string, number>>()
  /** When a device has last begun to free its space, and when it was done. */
  readonly freed = new Map<Device, { from: number; to: number }>()

  keep(device: Device, name: string, at: number): void {
    this.kept.set(device, (this.kept.get(device) ?? new Map<string, number>()).set(name, at))
  }
}

const unlessTemporary = (error: unknown): undefined => {
  if (!(error as { temporary?: boolean }).temporary) throw error
}

const recentFiles = (device: Device, chat: Conversation) =>
  (device.shown.get(chat.id) ?? []).flatMap(({ typed }) => (typed?.kind === 'message' ? typed.files : [])).slice(-4)

/** The file waits in the outbox with its message. */
const postFile: Action = (world, random) => {
  const choice = pickChat(world, random)
  if (!choice) return undefined
  const { device, chat } = choice
  const names = Array.from({ length: random.between(1, 2) }, (_, i) => `file ${String(world.step)}.${String(i)}`)
  const files = names.map(name => ({ data: Buffer.from(name), name }))
  for (const name of names) world.files.keep(device, name, Infinity)
  return device.send(chat.id, false, { files, ...(random.chance(0.2) && { expiresIn: random.between(1, 4) }) })
}

/** The app uploads first. Half of these uploads expire on the server before their message is sent. */
const uploadFile: Action = async (world, random) => {
  const choice = pickChat(world, random)
  if (!choice) return
  const { device, chat } = choice
  const name = `upload ${String(world.step)}`
  let file: Attachment | undefined
  const { values } = device
  await world.call(device, `uploads ${name} to ${chat.id}`, refusals(world, device, chat), async () => {
    file = await chat.upload(Buffer.from(name), { name }).catch(unlessTemporary)
  })
  if (file && random.chance(0.5))
    await world.cluster.call(device.account.did, 'deleteUpload', { convoId: chat.id, id: file.url.split('/').at(-1) })
  if (!file || device.retired || device.values !== values) return
  world.files.keep(device, name, Infinity)
  await device.send(chat.id, false, { files: [file] })
}

const download: Action = (world, random) => {
  const choice = pickChat(world, random)
  const file = choice && random.pick(recentFiles(choice.device, choice.chat))
  if (!file) return undefined
  const { device, chat } = choice
  const from = world.ledger.now()
  const mayFail = (code: string) => code === 'UploadNotFound' // The final check knows when that is wrong.
  return world.call(device, `downloads ${file.name}`, mayFail, async () => {
    if (await chat.download(file).catch(unlessTemporary)) world.files.keep(device, file.name, from)
  })
}

const free: Action = (world, random) => {
  const device = random.chance(0.4) ? random.pick(world.remaining) : undefined
  const client = device?.client
  if (!client) return undefined
  const span = { from: world.ledger.now(), to: Infinity }
  world.files.freed.set(device, span)
  const work = () => client.freeFiles().finally(() => (span.to = world.ledger.now()))
  return world.call(device, 'frees its space', () => false, work)
}

export const fileActions = [postFile, postFile, uploadFile, download, free]

/** Returns the files that a backup of the device must have now. It has no disappearing messages. */
export const keptBy = (world: World, device: Device): string[] =>
  [...device.shown.values()]
    .flatMap(messages =>
      messages.flatMap(({ typed }) => (typed?.kind === 'message' && !typed.expiresAt ? typed.files : [])),
    )
    .flatMap(file => (piecesOf(device, file).length > 0 && !world.files.freed.has(device) ? [file.name] : []))

function piecesOf({ values }: Device, { sha256 }: Attachment): string[] {
  const hash = Buffer.from(sha256.subarray(0, 16)).toString('hex')
  return [...values.keys()].filter(key => key.startsWith('file/') && key.includes(hash))
}

const wasRolledBack = (world: World, { name }: Device) =>
  world.ledger.causes.some(cause => cause.kind === 'rollback' && cause.device === name)

/** A sender keeps a file from some time before its call returns, so freeing at any time may remove it. */
function mustKeep(world: World, device: Device, name: string): boolean {
  const [since, freed] = [world.files.kept.get(device)?.get(name), world.files.freed.get(device)]
  return since !== undefined && !wasRolledBack(world, device) && (!freed || (since < Infinity && freed.to < since))
}

/** Returns the problems that remain once everything has settled. */
export async function fileProblems(world: World): Promise<string[]> {
  const problems: string[] = []
  for (const sent of world.ledger.sent.values()) {
    if (!sent.draft?.files || sent.id === undefined) continue
    for (const device of world.remaining) {
      const chat = device.chat(sent.convo)
      const entry = await device.entry(sent.convo, sent.id)
      if (chat && entry && !entry.deleted) problems.push(...(await checkKept(world, device, chat, sent, entry)))
      else problems.push(...checkGone(world, device, sent))
    }
  }
  for (const { name, client, values } of world.remaining) {
    const [listed, stored] = [await client?.fileUsage(), [...values.keys()].filter(key => key.startsWith('file/'))]
    if (listed && listed.files !== stored.length)
      problems.push(`${name} counts ${String(listed.files)} files, but stores ${stored.join(', ')}`)
  }
  return problems
}

async function checkKept(world: World, device: Device, chat: Conversation, sent: Sent, entry: MessageEntry) {
  const expired = world.ledger.causes.some(cause => cause.kind === 'expiry' && cause.convo === sent.convo)
  const isOnServer = !expired && !world.wasRestored && !sent.withdrawn
  const fetches = isOnServer && chat.info.accepted && chat.info.status === 'active' && !world.files.freed.has(device)
  const hasReceived = device.shown.get(sent.convo)?.some(message => message.id === sent.id)
  const problems: string[] = []
  for (const file of entry.files) {
    if (piecesOf(device, file).length > 0) {
      // The file must not come from the server.
      const before = device.traffic.downloads
      const content = await chat.download(file).then(blob => blob.text(), codeOf)
      if (content !== file.name || device.traffic.downloads !== before)
        problems.push(`${device.name} cannot read the kept ${file.name} of ${sent.text}: ${content}`)
    } else if (mustKeep(world, device, file.name) || (fetches && hasReceived)) {
      problems.push(`${device.name} does not keep ${file.name} of ${sent.text}, at ${file.url}`)
    }
  }
  return problems
}

/** A store that was rolled back may be waiting for a message that the app no longer posts. */
function checkGone(world: World, device: Device, sent: Sent): string[] {
  if (device.name === sent.device && wasRolledBack(world, device)) return []
  return (sent.files ?? []).flatMap(file =>
    piecesOf(device, file).map(key => `${device.name} still has ${file.name} of ${sent.text} in the record ${key}`),
  )
}
