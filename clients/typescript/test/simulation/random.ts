import { createHash } from 'node:crypto'

/** Random choices that depend only on the name. */
export class Random {
  #draws = 0

  constructor(private readonly name: string) {}

  /** Returns a number from 0 up to, but not including, 1. */
  next(): number {
    return createHash('sha256').update(`${this.name}/${this.#draws++}`).digest().readUInt32BE() / 2 ** 32
  }

  chance(probability: number): boolean {
    return this.next() < probability
  }

  /** Returns an integer from `min` to `max`, inclusive. */
  between(min: number, max: number): number {
    return min + Math.floor(this.next() * (max - min + 1))
  }

  pick<T>(items: readonly T[]): T | undefined {
    return items[this.between(0, items.length - 1)]
  }
}
