// What an old device remembers about the requests that it has answered.
import type { HistoryRequestView } from '../api/methods.gen.js'
import { CatbirdError } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'
import { newKeyPair, type KeyPair } from './handshake.js'
import { ended, listRequests } from './mailbox.js'
import { exclusive, Note } from './notes.js'
import { deleteParts, type PartList } from './parts.js'
import type { WritePosition } from './writer.js'

// Each answer gives a hostile server one guess at the code, so it must not be able to collect many.
const MAX_ANSWERS_PER_DAY = 20
const DAY_MS = 24 * 3600_000

/** An approved transfer. `position` is missing until the first part is uploaded. */
export interface Upload extends PartList {
  position?: WritePosition
  files?: boolean
}

export interface Answer {
  id: string
  keys: KeyPair
  requesterId: string
  requesterKey?: Uint8Array
  upload?: Upload
}

interface Answers {
  open: Answer[]
  /** The times of the latest answers, including those that have ended. */
  times: number[]
}

/** Runs `work` on the stored answers, and stores them if it has replaced a field. */
function withAnswers<T>(me: Catbird, work: (answers: Answers) => T | Promise<T>): Promise<T> {
  const note = new Note<Answers>(me, 'answers')
  return exclusive(me, 'answers', async () => {
    const before = (await note.get()) ?? { open: [], times: [] }
    const answers = { ...before }
    const result = await work(answers)
    if (answers.open !== before.open) await note.set(answers)
    return result
  })
}

/** Returns the server's requests and this device's answers. It deletes the keys and uploads of those that have ended. */
export function refreshAnswers(me: Catbird): Promise<{ views: HistoryRequestView[]; open: Answer[] }> {
  return withAnswers(me, async answers => {
    const views = await listRequests(me)
    const over = answers.open.filter(answer => !views.some(view => view.requestId === answer.id))
    for (const answer of over) await deleteParts(me, answer.upload?.parts ?? [])
    if (over.length > 0) answers.open = answers.open.filter(answer => !over.includes(answer))
    return { views, open: answers.open }
  })
}

/** Returns the answer to a request. The first call creates its key. */
export function ensureAnswer(me: Catbird, id: string, requesterId: string): Promise<Answer> {
  return withAnswers(me, async answers => {
    const known = answers.open.find(answer => answer.id === id)
    if (known) return known
    const times = answers.times.filter(time => Math.abs(Date.now() - time) < DAY_MS)
    if (times.length >= MAX_ANSWERS_PER_DAY)
      throw new CatbirdError('TooManyTransfers', `a device answers ${String(MAX_ANSWERS_PER_DAY)} requests in a day`)
    const answer = { id, requesterId, keys: await newKeyPair() }
    answers.open = [...answers.open, answer].slice(-MAX_ANSWERS_PER_DAY)
    answers.times = [...times, Date.now()]
    return answer
  })
}

export const findAnswer = (me: Catbird, id: string) => withAnswers(me, ({ open }) => open.find(a => a.id === id))

/** Changes an answer, or throws TransferEnded if it is gone. */
export function updateAnswer(me: Catbird, id: string, change: Partial<Answer>): Promise<Answer> {
  return withAnswers(me, answers => {
    const known = answers.open.find(answer => answer.id === id)
    if (!known) throw ended()
    const changed = { ...known, ...change }
    answers.open = answers.open.map(answer => (answer === known ? changed : answer))
    return changed
  })
}
