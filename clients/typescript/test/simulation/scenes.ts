// Decisions about the history, the pins and the polls, each by a device that is new or closes at once. A scene plays in a
// group that has been through the run's faults, once everything has settled.
import { memoryStore, newPoll, type Catbird, type Conversation, type Options } from '@catbird/client'
import { backUp } from '../support/backups.js'
import { inRealTime } from './clock.js'
import type { Until } from './endings.js'
import { Guest } from './guest.js'
import { screenOf } from './polls.js'
import type { World } from './world.js'

const SCENES = process.env.SCENES?.split(',').filter(Boolean)
const DAYS = newPoll({ question: '<poll of a scene>', options: ['Friday', 'Saturday'] })

interface Seat {
  guest: Guest
  client: Catbird
  chat: Conversation
}

interface Stage {
  /** Acts on an admin's device. */
  asAdmin: (what: string, work: (chat: Conversation) => Promise<unknown>) => Promise<void>
  /** The admin, or `by`, adds a new account. */
  add: (options?: Partial<Options>, by?: Seat) => Promise<Seat>
  /** Opens a device of a guest that is a member. */
  open: (guest: Guest, options?: Partial<Options>) => Promise<Seat>
  expect: (what: string, holds: () => unknown) => Promise<void>
  /** The admin's view of the group. Read it through asAdmin() if the clock matters. */
  own: Conversation
}

const newPhone = (deviceId = 'phone') => ({ deviceId, store: memoryStore() })
const totalsAre = async ({ chat }: Seat, id: string, totals: string) => (await screenOf(chat, id))?.totals === totals

const scenes: Record<string, (stage: Stage) => Promise<void>> = {
  async writeFromNewPhone({ add, expect }) {
    const member = await add()
    await member.client.close()
    // The phone writes as soon as it lists the group, before any member can have passed on the profile.
    const client = await member.guest.open(newPhone())
    await expect('the phone lists the group', () => client.conversations().some(({ id }) => id === member.chat.id))
    const id = await client.conversation(member.chat.id).post('from a new phone')
    await client.close()
    const { chat } = await add()
    await expect('a later member has what a new phone has written', () => chat.entry(id))
  },

  async deletePinned({ asAdmin, add, expect, own }) {
    const author = await add()
    const id = await author.chat.post('pinned, and deleted')
    await expect('the admin has the message', () => own.info.lastMessage?.id === id)
    await asAdmin('pins it', chat => chat.pin(id))
    await author.chat.delete(id)
    await author.client.close()
    const { chat } = await add()
    await expect('a later member sees no pin', async () => !(await chat.activePins()).includes(id))
    await expect('the group has no pin', () => !chat.info.pins?.includes(id))
  },

  async closeOrphanedPoll({ asAdmin, add, open, expect, own }) {
    const [author, heir] = [await add(), await add()]
    await asAdmin('appoints a guest', chat => chat.appoint(heir.guest.account.did))
    const id = await author.chat.post(DAYS)
    await expect('the new admin has the poll', () => heir.chat.entry(id))
    await heir.chat.vote(id, 1)
    await author.chat.leave()
    await expect('the author has left', () => !heir.chat.info.members.includes(author.guest.account.did))
    await heir.chat.closePoll(id)
    await heir.client.close()
    await expect('the poll is closed', async () => (await own.entry(id))?.poll?.closed?.totals?.join() === '0,1')
    await (await open(heir.guest)).chat.leave()
  },

  async interruptedShare({ asAdmin, add, open, expect }) {
    await asAdmin('lets members add', chat => chat.setPolicy({ add: 'members' }))
    const id = await (await add()).chat.post('before the newcomer')
    const withoutDownloads: typeof fetch = (url, init) =>
      new Request(url).url.includes('getDownload') ? Promise.reject(new TypeError('cut off')) : fetch(url, init)
    const newcomer = await add({ fetch: withoutDownloads })
    const own = await newcomer.chat.post('from the newcomer')
    const next = await add({}, newcomer)
    await expect('the newcomer shares what it has', () => next.chat.entry(own))
    await newcomer.client.close()
    const { chat } = await open(newcomer.guest)
    await expect('the share arrives later', async () => (await chat.entry(id)) && !chat.info.loading)
  },

  async restoreWithPoll({ asAdmin, add, open, expect, own }) {
    // A share is announced silently, like a vote. So the guests' shares must be in the log before the backup.
    const voter = await add()
    const greeting = await voter.chat.post('before the other member')
    await expect('the admin has the message', () => own.info.lastMessage?.id === greeting)
    const other = await add()
    await expect('the other member has its share', () => other.chat.entry(greeting))
    const id = await voter.chat.post(DAYS)
    await voter.chat.vote(id, 0)
    const restore = await backUp(voter.client)
    await voter.client.close()
    const restored = async (deviceId: string) => {
      const seat = await open(voter.guest, newPhone(deviceId))
      await restore(seat.client)
      return seat
    }
    await other.chat.post('a plain message')
    const phone = await restored('phone')
    await expect('a plain message hides no totals', () => totalsAre(phone, id, '1,0'))
    await expect('the other member has the poll', () => other.chat.entry(id))
    await other.chat.vote(id, 1)
    const tablet = await restored('tablet')
    await expect(
      'the poll names the admins',
      async () => (await tablet.chat.sharersOf(id)).join() === own.info.admins.join(),
    )
    await asAdmin('shares the history', chat => chat.shareHistory([voter.guest.account.did]))
    await expect('a share brings the totals', () => totalsAre(tablet, id, '1,1'))
  },
}

/** Plays one of the scenes, which the seed chooses, in a protected group. */
export async function playScenes(world: World, until: Until): Promise<void> {
  const [{ device, own } = {}] = world.remaining.flatMap(device =>
    [...world.groups.keys()].flatMap(id => {
      const own = device.chat(id)
      const { status, admins = [], profileMissing } = own?.info ?? {}
      const mayGovern = own?.info.protected && status === 'active' && admins.includes(device.account.did)
      return mayGovern && !profileMissing ? [{ device, own }] : []
    }),
  )
  if (!device || !own) return
  const clients: Catbird[] = []
  const expect: Stage['expect'] = (what, holds) => until(async () => ((await holds()) ? [] : [`not yet: ${what}`]))
  const asAdmin: Stage['asAdmin'] = async (what, work) => {
    const isDone = await world.call(device, `${what} in ${own.id}`, () => false, work.bind(undefined, own))
    if (!isDone) throw new Error(world.problems.join('\n'))
  }
  const seat = async (guest: Guest, client: Catbird): Promise<Seat> => {
    const find = () => client.conversations().find(({ id, info }) => id === own.id && info.status === 'active')
    await expect(`${guest.account.name} is in the group`, find)
    await client.conversation(own.id).accept()
    return { guest, client, chat: client.conversation(own.id) }
  }
  const start = async (guest: Guest, options?: Partial<Options>) => {
    const client = await guest.open(options)
    clients.push(client)
    return client
  }
  const add: Stage['add'] = async (options, by) => {
    const guest = new Guest(world, `guest${String(world.guests.size)}`)
    const [client, { did, name }] = [await start(guest, options), guest.account]
    await (by ? by.chat.add(did) : asAdmin(`adds ${name}`, chat => chat.add(did)))
    return seat(guest, client)
  }
  const open: Stage['open'] = async (guest, options) => seat(guest, await start(guest, options))
  try {
    await asAdmin('turns the shared history on', chat => chat.setProfile({ history: true }))
    if (own.info.timer) await asAdmin('turns the timer off', chat => chat.setTimer(0))
    for (const name of SCENES ?? [world.random('scene').pick(Object.keys(scenes)) ?? '']) {
      const scene = scenes[name]
      if (!scene) throw new Error(`unknown scene ${name}`)
      world.note(`the scene ${name} begins`)
      await inRealTime(() => scene({ asAdmin, add, open, expect, own }))
      world.tally.judged.push('scenes')
    }
  } finally {
    await Promise.all(clients.map(client => client.close()))
  }
}
