// A device that others distrust would otherwise rejoin as fast as they remove it.
const INTERVAL_MS = 60_000
const FIRST_LOCKOUT_MS = 100

/** Spaces out the external commits of a device that has nothing to send. */
export class Rejoins {
  #last = -Infinity
  /** The number of commits in close succession that the device could not process. */
  #lockouts = 0
  #lockedOut = false

  /** The milliseconds until the device may rejoin. */
  get wait(): number {
    // Two devices that cannot process each other's commits must slow down, but a single bad commit must cost no message.
    const interval = this.#lockedOut ? Math.min(FIRST_LOCKOUT_MS * 2 ** this.#lockouts, INTERVAL_MS) : INTERVAL_MS
    return this.#last + interval - performance.now()
  }

  /** Whether the device's state is so new that a message that it cannot decrypt is the sender's fault. */
  get recent(): boolean {
    return performance.now() - this.#last < INTERVAL_MS
  }

  rejoined(): void {
    this.#last = performance.now()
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
