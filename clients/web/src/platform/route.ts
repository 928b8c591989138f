// The route is in the URL's fragment, so the host needs no rewrites and never sees a conversation's id.
export const LIST = ''
export const SETTINGS = '#/settings'
export const WAITING = '#/waiting'
export const routeOf = (convoId: string) => `#/chat/${convoId}`

// The history has an entry for the list, one for the pane, and one for each layer, such as a dialog. An entry's state
// is its depth. The entry of a closed layer stays for the next one: going back would cancel a navigation that follows.
const layers: (() => void)[] = []
let shown = LIST
let depth = 0
let isGoingToList = false
let untouched: AbortController | undefined

const urlOf = (route: string) => location.pathname + location.search + route

function addEntries(): void {
  while (depth < Number(shown !== LIST) + layers.length) history.pushState(++depth, '', urlOf(shown))
}

/** Shows a route in place of the present one, so that Back leads to the list. */
export function navigate(route: string): void {
  if (route === location.hash) return
  if (route === LIST && depth > 0) {
    goToList()
    return
  }
  shown = route
  if (depth > 0 || route === LIST) history.replaceState(depth, '', urlOf(route))
  addEntries()
  dispatchEvent(new PopStateEvent('popstate'))
}

function goToList(): void {
  if (!isGoingToList) history.go(-depth)
  isGoingToList = true
}

/** Makes Back call `close` while this is the topmost layer. Returns a function that removes the layer. */
export function addLayer(close: () => void): () => void {
  layers.push(close)
  if (!isGoingToList) addEntries()
  return () => void layers.splice(layers.indexOf(close), 1)
}

/** Reads the route from the address. After a link or a notification, it adds a history entry so Back shows the list. */
function arrive(): void {
  const state: unknown = history.state
  shown = location.hash
  depth = typeof state === 'number' ? state : 0
  if (state === depth) return
  history.replaceState(0, '', urlOf(LIST))
  addEntries()
}

function onTraversal(): void {
  const [state, before] = [history.state as unknown, shown]
  const isBack = typeof state === 'number' && state < depth && !isGoingToList
  const close = layers.at(-1)
  isGoingToList = false
  untouched?.abort()
  arrive()
  // Safari opens a notification as a link.
  if (typeof state !== 'number') closeDialogs()
  if (!isBack) return
  if (depth > 0) history.replaceState(depth, '', urlOf((shown = before)))
  if (close) close()
  else if (before === LIST) history.go(-depth - 1)
  else if (depth > 0) goToList()
}

declare const CloseWatcher: (new (options: { signal: AbortSignal }) => EventTarget) | undefined

/** Whether the phone's Back closes a modal dialog by itself. */
export const closesDialogs = (): boolean =>
  typeof CloseWatcher === 'function' && navigator.userAgent.includes('Android')

/** Starts to follow the browser's history. Call it once, when the sign-in no longer needs the address. */
export function followHistory(): void {
  arrive()
  addEventListener('popstate', event => {
    if (event.isTrusted) onTraversal()
  })
  catchBack()
}

/**
 * Handles Android's Back until the next tap. Before a tap, Android skips history entries that the page added itself.
 */
function catchBack(): void {
  untouched?.abort()
  if (location.hash === LIST || !closesDialogs() || !CloseWatcher) return
  const controller = (untouched = new AbortController())
  const { signal } = controller
  new CloseWatcher({ signal }).addEventListener('close', () => {
    history.back()
  })
  addEventListener(
    'click',
    () => {
      controller.abort()
    },
    { capture: true, signal },
  )
}

function closeDialogs(): void {
  for (const dialog of [...document.querySelectorAll('dialog[open]')].reverse())
    dialog.dispatchEvent(new Event('cancel'))
}

/** Shows the route of a notification in front of whatever is open. */
export function bringToFront(route: string): void {
  closeDialogs()
  navigate(route)
  catchBack()
}
