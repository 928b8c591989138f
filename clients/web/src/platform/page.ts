// The page's setup, which does not depend on an account.
import { ownRoute } from '../text/ownlinks.js'
import { followLocale } from './locale.js'
import { importPart } from './parts.js'
import { navigate } from './route.js'
import { repairWebCrypto } from './webkitgtk.js'

declare global {
  interface Window {
    /** Set by check.js. If it is false, check.js has already shown the reason to the user. */
    browserIsSupported?: boolean | Promise<boolean>
    /** The build calls it in the place of import(). */
    catbirdImport?: typeof importPart
  }
}

/**
 * Tells the styles which part of the page is visible. On iOS, the keyboard does not shrink the page: it covers the
 * bottom, and pushes the top off the screen.
 */
function followKeyboard(viewport: VisualViewport): void {
  const { style, classList } = document.documentElement
  const update = () => {
    // Zooming in also hides a part of the page, but must not change the layout.
    const isCovered = Math.abs(viewport.scale - 1) < 0.01 && viewport.height < document.documentElement.clientHeight - 1
    classList.toggle('covered', isCovered)
    style.setProperty('--visible-top', isCovered ? `${String(viewport.offsetTop)}px` : '')
    style.setProperty('--visible-height', isCovered ? `${String(viewport.height)}px` : '')
  }
  viewport.addEventListener('resize', update)
  viewport.addEventListener('scroll', update)
}

/** Opens a link to the app in this page. From the Home Screen, a new tab would open Safari, which is not signed in. */
function openOwnLinkInPlace(event: MouseEvent): void {
  const link = (event.target as Element).closest<HTMLAnchorElement>('a[target]')
  const route = link && ownRoute(link.href, location.href)
  if (!route || event.ctrlKey || event.metaKey || event.shiftKey) return
  event.preventDefault()
  navigate(route)
}

/** Resolves to whether the app can run in this browser. */
export async function preparePage(): Promise<boolean> {
  if ((await window.browserIsSupported) === false) return false
  window.catbirdImport = importPart
  if (isSecureContext) repairWebCrypto(crypto.subtle)
  if (visualViewport) followKeyboard(visualViewport)
  document.body.addEventListener('click', openOwnLinkInPlace)
  await followLocale()
  return true
}

/** Calls `onReturn` when the page is shown again or the network is back. Returns a function that stops watching. */
export function watchReturns(onReturn: () => void): () => void {
  const controller = new AbortController()
  const { signal } = controller
  const onVisibility = () => {
    if (!document.hidden) onReturn()
  }
  document.addEventListener('visibilitychange', onVisibility, { signal })
  addEventListener('online', onReturn, { signal })
  return () => {
    controller.abort()
  }
}
