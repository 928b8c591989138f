import type { Catbird, Conversation } from '@catbird/client'
import { LIST, navigate, routeOf } from '../src/platform/route.js'
import { toast } from '../src/ui/index.js'
import { didOf } from './accounts.js'

const NAME = 'Climbing'
const POLL_MS = 500
const ALICE = didOf('alice')
const BOB = didOf('bob')

/** Gives Alice and Bob a first conversation, and opens it. */
export async function startTour(me: Catbird, run: string): Promise<void> {
  if (me.did !== ALICE && me.did !== BOB) return
  await navigator.locks.request('create', async () => {
    if (me.did === ALICE && me.conversations().length === 0 && (await me.devices()).length === 1)
      await me.create({ name: NAME })
  })
  const chat = await joined(me)
  if (!chat.info.accepted) await chat.accept()
  if (location.hash === LIST) navigate(routeOf(chat.id))
  performance.mark('ready')
  if (me.did !== ALICE || chat.info.members.includes(BOB) || localStorage.getItem('invited') === run) return
  toast('Open a window for Bob, and he joins this group.')
  // Bob can be added once he has opened a window, which publishes his key packages.
  const bobIsThere = () =>
    me.canMessage([BOB]).then(
      found => found[BOB],
      () => false,
    )
  while (!(await bobIsThere())) await new Promise(resolve => setTimeout(resolve, POLL_MS))
  toast('')
  await chat.add(BOB)
  localStorage.setItem('invited', run)
}

function joined(me: Catbird): Promise<Conversation> {
  return new Promise(resolve => {
    const check = () => {
      const chat = me.inbox().find(({ info }) => info.status === 'active' && info.name === NAME)
      if (!chat) return
      stop()
      resolve(chat)
    }
    const stop = me.on('change', check)
    check()
  })
}
