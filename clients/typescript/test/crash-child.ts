// Runs one operation for crash.test.ts, and kills itself with SIGKILL after a given number of steps.
// A step is a write to the store or a request that changes the server's state.
import { Catbird, type Conversation } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { crashStore } from './support/crashstore.js'
import { DevServer } from './support/dev.js'

export interface Job {
  service: string
  directory: string
  kind: Parameters<typeof crashStore>[0]
  did: string
  convoId: string
  other: string
  operation: keyof typeof operations
  steps: number
}

const job: Job = JSON.parse(process.argv[2]!)

function step<T>(result: T): T {
  if (--job.steps === 0) process.kill(process.pid, 'SIGKILL')
  return result
}

// The scenarios of these operations start from a stored change.
let counting = !['send', 'add', 'remove', 'leave', 'replace'].includes(job.operation)

function afterWrite(keys: string[]): void {
  counting ||= keys.some(key => key === 'journal' || key.startsWith('conversation/'))
  if (counting) step(undefined)
}

const store = await crashStore(job.kind, job.directory).open()
const { commit } = store
const me: Catbird = await Catbird.open({
  service: job.service,
  did: job.did,
  deviceId: 'laptop',
  token: () => new DevServer(job.service).token(job.did),
  identity: { verify: async () => true },
  store: {
    open: async () => ({
      ...store,
      set: (key, value) => store.set(key, value).then(() => afterWrite([key])),
      ...(commit && { commit: writes => commit(writes).then(() => afterWrite(writes.map(([key]) => key))) }),
    }),
  },
  fetch: (url, init) =>
    init?.body && !/(createSession|getUpdates)$/.test(String(url)) ? fetch(url, init).then(step) : fetch(url, init),
})
const chat = (): Conversation => me.conversation(job.convoId)
const operations = {
  send: () => chat().send('once', { id: 'once' }),
  create: () => me.create({ members: [job.other] }),
  add: () => chat().add(job.other),
  remove: () => chat().remove(job.other),
  leave: () => chat().leave(),
  replace: () => chat().replace(),
  receive() {
    const [accepted, read] = [new Deferred<unknown>(), new Deferred()]
    me.on('conversation', invitation => accepted.resolve(invitation.accept()))
    me.on('change', c => c.info.messageCount === 2 && read.resolve())
    return Promise.all([accepted.promise, read.promise])
  },
  rejoin: () => new Promise(resolve => me.on('change', c => c.info.status === 'active' && resolve(c))),
}
await operations[job.operation]()
await me.close()
