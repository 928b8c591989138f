// The route is in the URL's fragment, so the host needs no rewrites and never sees a conversation's id.
export const LIST = ''
export const SETTINGS = '#/settings'
export const WAITING = '#/waiting'
export const routeOf = (convoId: string) => `#/chat/${convoId}`

/** Shows a route. The history holds the list and at most one pane, so the back button always leads to the list. */
export function navigate(route: string): void {
  if (route === location.hash) return
  if (route === LIST && history.state === 'pane') {
    history.back()
    return
  }
  const url = location.pathname + location.search + route
  if (location.hash === LIST) history.pushState('pane', '', url)
  else history.replaceState(history.state, '', url)
  dispatchEvent(new PopStateEvent('popstate'))
}
