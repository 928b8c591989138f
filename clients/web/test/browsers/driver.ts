// What the tests need from a browser. No library drives all three as Debian ships them, so there are two drivers.

/** The last visible element that matches `css`, and whose label or else whose text matches the expression `text`. */
export interface Target {
  css: string
  text?: string
}

export interface Tab {
  goto(url: string): Promise<unknown>
  reload(): Promise<unknown>
  /** Runs a function in the page. Its argument and its result must be JSON. */
  run<A, R>(script: (argument: A) => R, argument: A): Promise<Awaited<R>>
  /** Brings the tab to the front, as does any input. */
  show(): Promise<unknown>
  click(target: Target): Promise<void>
  /** Presses keys. A line feed is Enter. */
  type(target: Target, text: string): Promise<void>
  attach(target: Target, path: string): Promise<void>
  /** Returns the file that `start` makes the page save. */
  download(start: () => Promise<void>): Promise<Buffer>
  screenshot(path: string): Promise<unknown>
  close(): Promise<void>
}

export interface Driver {
  version: string
  /** All tabs share one profile. */
  newTab(): Promise<Tab>
  close(): Promise<void>
}

/** Runs in the page. */
export function find({ css, text = '' }: Target): HTMLElement | null {
  const isUsable = (element: HTMLElement) => element.matches('[type=file]') || element.getClientRects().length > 0
  const textOf = (element: HTMLElement) => element.getAttribute('aria-label') ?? element.innerText.trim()
  const all = [...document.querySelectorAll<HTMLElement>(css)]
  return all.findLast(element => isUsable(element) && new RegExp(text).test(textOf(element))) ?? null
}
