import { Catbird, CatbirdError, indexedDBStore, trustOnFirstUse, type Conversation } from '@catbird/client'
import { showCluster } from './cluster.js'
import { DevServer } from './dev.js'
import { find, fromTemplate, notice, showError } from './dom.js'

const ALICE = 'did:example:alice'
const BOB = 'did:example:bob'
const MAX_SHOWN = 200

const query = new URLSearchParams(location.search)
const did = query.get('user') === 'bob' ? BOB : ALICE
const device = query.get('device') === 'phone' ? 'phone' : 'laptop'
const nameOf = (did: string) => ({ [ALICE]: 'Alice', [BOB]: 'Bob' })[did] ?? did
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'short' })
const log = find('#messages')
const input = find<HTMLInputElement>('input')

main().catch(showError)

async function main() {
  document.title = find('#account').textContent = `${nameOf(did)}’s ${device}`
  const server = new DevServer(location.origin)
  const { run } = await server.cluster()
  let chat: Conversation | undefined
  void showCluster(server, run, () => chat?.id)

  // Each browser has its own keys, so it needs its own device ids.
  const deviceId = `${device}-${(localStorage.browserId ??= crypto.randomUUID())}`
  const me = await Catbird.open({
    service: server.url,
    did,
    deviceId,
    token: () => server.token(did),
    store: indexedDBStore(`${run}/${did}/${deviceId}`),
    identity: trustOnFirstUse(),
  })
  const showConnection = () => (find('#connection').textContent = me.online ? 'Connected' : 'Connecting…')
  showConnection()
  me.on('online', showConnection)
  me.on('typing', (_, did) => notice(`${nameOf(did)} is typing…`, 3000))
  me.on('error', error => error.temporary || showError(error))
  me.on('gap', (_, { reason }) => addBubble('', 'Catbird', `Some messages are missing (${reason}).`))
  me.on('close', showError)

  chat = await findChat(me)
  if (!chat.info.accepted) await chat.accept()
  if (did === ALICE) void inviteBob(chat)
  await showChat(me, chat)
}

/** Alice's first device creates the conversation. All other devices wait until they have joined it. */
async function findChat(me: Catbird): Promise<Conversation> {
  await navigator.locks.request('create', async () => {
    if (did === ALICE && me.conversations().length === 0 && (await me.devices()).length === 1)
      await me.create({ name: 'Climbing' })
  })
  notice('Waiting for an invitation from Alice’s window…')
  return new Promise(resolve => {
    const check = () => {
      const chat = me.conversations().find(c => c.info.status === 'active')
      if (chat) resolve(chat)
    }
    me.on('change', check)
    check()
  })
}

/** Bob can be added once he has opened a window, which publishes his key packages. */
async function inviteBob(chat: Conversation) {
  if (chat.info.members.includes(BOB)) return
  await chat.add(BOB).catch(error => {
    if (error instanceof CatbirdError && error.code === 'NoKeyPackages') setTimeout(inviteBob, 500, chat)
    else showError(error)
  })
}

async function showChat(me: Catbird, chat: Conversation) {
  const showMembers = () =>
    (find('#members').textContent = `${chat.info.members.map(nameOf).join(' and ')} · end-to-end encrypted`)
  showMembers()
  me.on('change', showMembers)
  input.oninput = () => chat.typing()
  find('form').onsubmit = async event => {
    event.preventDefault()
    const text = input.value.trim()
    if (!text) return
    input.value = ''
    const pending = addBubble('own pending', 'Sending…', text)
    await chat.send(text).catch(error => {
      input.value ||= text
      showError(error)
    })
    pending.remove()
  }
  notice('')
  input.disabled = find<HTMLButtonElement>('form button').disabled = false
  input.focus()
  performance.mark('ready')

  for await (const { sender, createdAt, text } of chat.messages({
    from: Math.max(0, chat.info.messageCount - MAX_SHOWN),
  })) {
    addBubble(sender === did ? 'own' : '', `${nameOf(sender)} · ${clock.format(new Date(createdAt))}`, text)
    if (sender !== did) notice('')
  }
}

function addBubble(className: string, caption: string, text: string): HTMLElement {
  const bubble = fromTemplate('#message')
  bubble.className = className
  find('small', bubble).textContent = caption
  find('p', bubble).textContent = text
  const nearEnd = log.scrollHeight - log.scrollTop < 1.5 * log.clientHeight
  log.append(bubble)
  if (log.childElementCount > MAX_SHOWN) log.firstElementChild?.remove()
  if (nearEnd) log.scrollTop = log.scrollHeight
  return bubble
}
