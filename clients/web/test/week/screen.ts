// Reads the app's screen. This is the only file of the judge that depends on the app's markup.

export interface Message {
  kind: 'message'
  sender: string
  text: string
  photos: number
  loaded: number
  sent: boolean
  quote?: string
  edited?: boolean
  sharedBy?: string
  /** The text beside its button “Send again”. */
  offer?: string
  disappears?: boolean
  /** The count of each emoji. */
  reactions?: Record<string, number>
}

/** A chat in the list, with its last message. */
export type Row = { route: string; title: string; sender: string; text: string; unread: number }

export type ShownNotification = { route: string; title: string; body: string }

export type Entry = Message | { kind: 'line'; text: string } | { kind: 'separator' }

/** What is visible in one frame, including what scrolling would reveal. */
export interface Screen {
  text: string
  banners: string[]
  /** The labels of the bars below a conversation. */
  bars?: string[]
  /** The texts of the banners and the bars, with “…” for each name and date. */
  wordings?: string[]
  /** The rows of the bar with the requests to join. */
  requests?: string[]
  /** The warnings below and between messages. */
  warnings?: string[]
  /** The bars below a conversation, and the titles of dialogs. */
  prompts: string[]
  /** Alerts, toasts, failures below a message, and the title of a page that replaces the app. */
  alerts: string[]
  chat?: { route: string; title: string; subtitle: string; entries: Entry[]; writable: boolean }
  /** The rows of the member list. */
  members?: string[]
  /** The list of chats, also while a phone shows a chat in its place. */
  rows?: Row[]
  /** The page has no text at all. */
  blank?: boolean
}

declare global {
  function reportScreen(screen: Screen): Promise<void>
  function reportTap(): Promise<void>
}

/** Runs in the page, and reports each frame that differs from the last, so that text that only flashes is read too. */
export function watchScreen(origin: string): void {
  if (location.origin !== origin) return
  const visible = (selector: string, scope: ParentNode = document) =>
    [...scope.querySelectorAll<HTMLElement>(selector)].filter(element => element.checkVisibility())
  const textOf = (element?: HTMLElement) => element?.innerText.replace(/\s+/g, ' ').trim() ?? ''
  const texts = (selector: string) => visible(selector).map(textOf).filter(Boolean)

  /** Returns a message's text with the handles of its mentions. */
  function writtenIn(element: HTMLElement): string {
    const shown = textOf(visible('.message-text', element)[0])
    return visible('.mention', element).reduce((text, mention) => text.replace(textOf(mention), mention.title), shown)
  }

  function wordingOf(element: HTMLElement): string {
    const copy = (element.querySelector('p') ?? element).cloneNode(true) as HTMLElement
    for (const name of copy.querySelectorAll('b, bdi, strong, time')) name.replaceWith('…')
    return copy.textContent.replace(/\s+/g, ' ').trim()
  }

  function entryOf(element: HTMLElement): Entry {
    if (element.matches('h3')) return { kind: 'separator' }
    if (element.matches('p'))
      return { kind: 'line', text: visible('.facts > *', element).map(textOf).join('. ') || textOf(element) }
    return {
      kind: 'message',
      sender: textOf(visible('.bubble > :first-child', element)[0]),
      text: writtenIn(element),
      photos: visible('.pictures button', element).length,
      loaded: [...element.querySelectorAll<HTMLImageElement>('.pictures img')].filter(img => img.naturalWidth).length,
      sent: visible('time', element).length > 0,
      quote: textOf(visible('.quote > :last-child', element)[0]).replace(/^Poll: /, '') || undefined,
      offer: textOf(visible('.may-lack:has(> button) > span', element)[0]) || undefined,
      edited: textOf(visible('.meta', element)[0]).includes('edited'),
      sharedBy: /Shared by (.+?) ·/.exec(textOf(visible('.meta', element)[0]))?.[1],
      disappears: visible('[aria-label^=Disappears]', element).length > 0,
      reactions: Object.fromEntries(
        visible('.reactions button', element)
          .map(button => textOf(button).split(' '))
          .map(([emoji, count]) => [emoji, Number(count)]),
      ),
    }
  }

  function rowOf(link: HTMLAnchorElement): Row {
    const part = (selector: string) => textOf(link.querySelector<HTMLElement>(selector) ?? undefined)
    return {
      route: link.hash,
      title: part('strong'),
      sender: part('.inbox-preview > span bdi'),
      text: part('.inbox-preview > bdi'),
      unread: parseInt(part('.inbox-badge:last-child')) || 0,
    }
  }

  function read(): Screen {
    const members = texts('.members > li')
    return {
      text: `${document.title} ${textOf(document.body)}`,
      banners: texts('.app-banner'),
      bars: visible('.chat-bar').map(bar => bar.ariaLabel ?? ''),
      wordings: visible('.app-banner, .chat-bar > :first-child').map(wordingOf),
      requests: texts('.join-requests > li'),
      warnings: texts('.failure, .timeline-note').filter(text =>
        /may not have|not delivered|not to a device|^Not sent|^Some messages (?!from before)/i.test(text),
      ),
      prompts: texts('.chat-bar, .read-only, dialog h2'),
      alerts: texts('[role=alert], .toast, .failure:not(.may-lack), .screen h1'),
      members: members.length > 0 ? members : undefined,
      rows: [...document.querySelectorAll<HTMLAnchorElement>('.inbox li a[href^="#/chat/"]')].map(rowOf),
      blank: !textOf(document.body),
      chat: visible('.chat')[0] && {
        route: location.hash,
        title: texts('.chat-title h2').join(),
        subtitle: texts('.chat-title small').join(),
        entries: visible('.timeline-entries > :is(article, p, h3):not(:has(.unnamed))').map(entryOf),
        writable: visible('.composer').length > 0,
      },
    }
  }

  let last = ''
  let frame: number | undefined
  const changed = () => {
    frame ??= requestAnimationFrame(() => {
      frame = undefined
      const screen = read()
      const json = JSON.stringify(screen)
      if (json !== last) void reportScreen(screen)
      last = json
    })
  }
  new MutationObserver(changed).observe(document, {
    subtree: true,
    childList: true,
    characterData: true,
    attributes: true,
  })
  document.addEventListener('click', () => document.querySelector('.app') && void reportTap(), true)
  document.addEventListener('load', changed, true) // A picture has loaded.
}

/** Runs in a page of the app's origin. */
export async function readNotifications(): Promise<ShownNotification[]> {
  const registration = await navigator.serviceWorker.ready
  const all = await navigator.locks.request('catbird-recipients', () => registration.getNotifications())
  return all.map(({ tag, title, body }) => ({ route: `#/chat/${tag}`, title: title.replace(/\p{Cf}/gu, ''), body }))
}
