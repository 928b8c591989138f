import type { Reading } from '../api/clock.js'
import type { Resumable, Session } from '../api/session.js'
import { BoundedMap } from '../base/boundedmap.js'
import { Serial } from '../base/serial.js'
import type { PushStore } from './pushstore.js'

const RECORD = 'session'
/** An access token is valid for an hour. */
const MAX_AGE_MS = 55 * 60_000
/** Without `maxSize`, start a new session after this many pushes. Otherwise Google's service delays later ones. */
const MAX_PUSHES = 10
const MAX_DEVICES = 1000

type Stored = Resumable & { pushes: number }

/** One queue for each device, so that concurrent calls start only one session. */
const turns = new BoundedMap<string, Serial>(MAX_DEVICES)

/** What a call needs of the session. */
export interface SessionNeeds {
  /** The number of pushes that the call answers, if the server does not ask for sessions itself. */
  pushes?: number
  /** The server's time after which the session must have started. */
  startedAfter?: number
}

function isUsable({ reading, pushes }: Stored, { startedAfter = 0 }: SessionNeeds): boolean {
  const age = Date.now() - reading.wall
  return age >= 0 && age < MAX_AGE_MS && pushes < MAX_PUSHES && reading.server >= startedAfter
}

/** Returns what the clocks showed when the kept session started. */
export const keptReading = async (store: PushStore): Promise<Reading | undefined> =>
  (await store.get<Stored>(RECORD))?.reading

/** Lets the background calls of a device share one session, also across processes. */
export class KeptSession {
  /** The access token that the store has. */
  #stored?: string

  constructor(
    private readonly store: PushStore,
    private readonly session: Session,
    private readonly needs: SessionNeeds,
  ) {}

  /** Resumes the stored session, or starts and stores one. If the start fails, the next request reports the failure. */
  begin(): Promise<void> {
    const { needs, session, store } = this
    const { pushes = 0 } = needs
    const turn = turns.get(store.owner) ?? new Serial()
    turns.set(store.owner, turn)
    return turn.run(async () => {
      const stored = await store.get<Stored>(RECORD)
      if (stored && isUsable(stored, needs)) {
        session.resume(stored)
        this.#stored = stored.accessToken
        if (pushes > 0) await store.set(RECORD, { ...stored, pushes: stored.pushes + pushes } satisfies Stored)
      } else {
        await session.accessToken().catch(() => undefined)
        await this.save()
      }
    })
  }

  /** Stores the session if it is new, and reports whether the store has it. */
  async save(): Promise<boolean> {
    const { latest } = this.session
    if (!latest || latest.accessToken === this.#stored) return true
    if (!(await this.store.set(RECORD, { ...latest, pushes: this.needs.pushes ?? 0 } satisfies Stored))) return false
    this.#stored = latest.accessToken
    return true
  }
}
