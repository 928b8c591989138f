// Uses a tab as a person does: by what is written on it.
import { setTimeout as sleep } from 'node:timers/promises'
import { find, type Tab, type Target } from './driver.js'

export const PATIENCE_MS = Number(process.env.PATIENCE ?? 60_000)

/** Returns the first result that is truthy. WebDriver has no events, and its calls fail while a page loads. */
export async function eventually<T>(what: string, read: () => Promise<T> | T): Promise<NonNullable<T>> {
  let cause: unknown
  for (const end = performance.now() + PATIENCE_MS; performance.now() < end; await sleep(100)) {
    try {
      const value = await read()
      if (value) return value
    } catch (error) {
      cause = error
    }
  }
  throw new Error(`timed out waiting for ${what}`, { cause })
}

/** Turns the source of a function into an argument for Tab.run. */
export const asScript = <A>(source: string) => ({ toString: () => source }) as (argument: A) => unknown

export class User {
  constructor(readonly tab: Tab) {}

  async sees(css: string, text?: string): Promise<Target> {
    const target = { css, text }
    const isThere = asScript<Target>(`target => (${String(find)})(target) !== null`)
    await eventually(JSON.stringify(target), () => this.tab.run(isThere, target))
    return target
  }

  async clicks(text: string, css = 'button, a'): Promise<void> {
    await this.tab.click(await this.sees(css, text))
  }

  async types(css: string, text: string): Promise<void> {
    await this.tab.type(await this.sees(css), text)
  }

  async attaches(css: string, path: string): Promise<void> {
    await this.tab.attach(await this.sees(css), path)
  }

  /** Sends a message, and waits until the server has it. */
  async says(text: string): Promise<void> {
    await this.types('.composer textarea', text)
    await this.clicks('^Send$')
    await this.sees('.message.own:not(.pending) .message-text', text)
  }

  texts(css: string): Promise<string[]> {
    return this.tab.run(css => Array.from(document.querySelectorAll<HTMLElement>(css), e => e.innerText.trim()), css)
  }

  /** Waits until a picture is decoded, and returns its size. */
  seesPicture(css: string): Promise<number[]> {
    const sizeOf = (css: string) => {
      const picture = document.querySelector<HTMLImageElement>(css)
      return picture?.complete && picture.naturalWidth > 0 ? [picture.naturalWidth, picture.naturalHeight] : null
    }
    return eventually(css, () => this.tab.run(sizeOf, css))
  }
}
