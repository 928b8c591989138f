export function find<E extends HTMLElement>(selector: string, parent: ParentNode = document): E {
  const element = parent.querySelector<E>(selector)
  if (!element) throw new Error(`the page has no ${selector}`)
  return element
}

export const fromTemplate = (selector: string) =>
  find('*', document.importNode(find<HTMLTemplateElement>(selector).content, true))

let noticeTimer: number | undefined

/** Shows a line above the input for `ms` milliseconds, or until the next notice if `ms` is omitted. */
export function notice(text: string, ms?: number): void {
  find('#notice').textContent = text
  clearTimeout(noticeTimer)
  if (ms) noticeTimer = window.setTimeout(() => notice(''), ms)
}

export const showError = (error: Error) => notice(error.message)
