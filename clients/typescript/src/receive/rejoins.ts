// A device that others distrust would otherwise rejoin as fast as they remove it.
const INTERVAL_MS = 60_000
/** After this many commits in a row that a device cannot process, the fault may be its own, and it slows down. */
const MAX_PROMPT_REJOINS = 100
/** How long the first message after such a commit waits, so that other devices have rejoined and can read it. */
const GRACE_MS = 400

/** Spaces out the external commits of a device that has nothing to send. */
export class Rejoins {
  #last = -Infinity
  #lockouts = 0
  #lockedOut = false
  #othersBackAt = 0

  /** The milliseconds until the device may rejoin. */
  get wait(): number {
    return this.#lockedOut && this.#lockouts < MAX_PROMPT_REJOINS ? 0 : this.#last + INTERVAL_MS - performance.now()
  }

  /** Whether the device's state is so new that a message that it cannot decrypt is the sender's fault. */
  get recent(): boolean {
    return performance.now() - this.#last < INTERVAL_MS
  }

  /** Returns the milliseconds that the next message should wait, once. */
  takeGrace(): number {
    const wait = Math.max(0, this.#othersBackAt - performance.now())
    this.#othersBackAt = 0
    return wait
  }

  endWait(): void {
    this.#last = -Infinity
  }

  rejoined(): void {
    this.#last = performance.now()
    if (this.#lockedOut) this.#othersBackAt = this.#last + GRACE_MS
    this.#lockedOut = false
  }

  /** Records a commit that the device cannot process. */
  lockedOut(): void {
    this.#lockouts = performance.now() - this.#last < 2 * INTERVAL_MS ? this.#lockouts + 1 : 0
    this.#lockedOut = true
  }

  /** Records that the members have changed, so that the cause of earlier lockouts may be gone. */
  reset(): void {
    this.#lockouts = 0
  }
}
