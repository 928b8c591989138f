/** The text of the message field, and the sent texts that the client has not stored yet. */
export class Field {
  text = ''
  readonly #sending = new Set<{ text: string }>()

  get sending(): string {
    return joinLines(...Array.from(this.#sending, ({ text }) => text))
  }

  /** Everything that a reload must bring back. */
  get unstored(): string {
    return joinLines(this.sending, this.text)
  }

  /** Takes the `unstored` of another tab, which may start with what this one is sending. */
  set unstored(text: string) {
    const start = `${this.sending}\n`
    this.text = this.sending && `${text}\n`.startsWith(start) ? text.slice(start.length) : text
  }

  /** Empties the field. Call the result once it is known whether the client has stored the text. If not, it returns. */
  send(): (stored: boolean) => void {
    const sent = { text: this.text }
    this.#sending.add(sent)
    this.text = ''
    return stored => {
      this.#sending.delete(sent)
      if (!stored) this.text = joinLines(sent.text, this.text)
    }
  }
}

export const joinLines = (...texts: string[]): string => texts.filter(Boolean).join('\n')
