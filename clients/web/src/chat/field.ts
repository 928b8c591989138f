/** A text that the user has sent, and that the client has not stored yet. */
interface Claim {
  text: string
  /** Whether the field still shows it. */
  shown: boolean
}

/** The text of the message field. A sent text stays at its start until it is stored, and the user can type on. */
export class Field {
  #text = ''
  #claims: Claim[] = []

  get text(): string {
    return this.#text
  }

  set text(text: string) {
    this.#text = text
    if (!text.startsWith(this.#claimed)) for (const claim of this.#claims) claim.shown = false
  }

  /** What the next message would contain. */
  get unsent(): string {
    return this.#text.slice(this.#claimed.length)
  }

  /** Everything that a reload must bring back. */
  get unstored(): string {
    return joinLines(...this.#claims.filter(claim => !claim.shown).map(claim => claim.text), this.#text)
  }

  /** Marks the unsent text as sent. Call the result once, when it is known whether the client has stored it. */
  claim(): (stored: boolean) => void {
    const claim = { text: this.unsent, shown: true }
    this.#claims.push(claim)
    return stored => {
      const before = this.#claimed
      const rest = this.unsent
      this.#claims = this.#claims.filter(other => other !== claim)
      if (stored && !claim.shown) return
      const isLast = claim.shown && before.endsWith(claim.text)
      this.#text = this.#claimed + (stored ? rest : isLast ? claim.text + rest : joinLines(claim.text, rest))
    }
  }

  get #claimed(): string {
    return this.#claims.map(claim => (claim.shown ? claim.text : '')).join('')
  }
}

export const joinLines = (...texts: string[]): string => texts.filter(Boolean).join('\n')
