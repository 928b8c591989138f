// Tells the service worker what the user has left unsent. The page may be gone before it could show a notification.
import type { Catbird } from '@catbird/client'
import { isBeingSent, watchDrafts } from '../drafts/draft.js'
import { t } from '../text/translate.js'

/** A report to the service worker. It has no `alert` if everything is sent, or if the user has returned. */
export interface Unsent {
  storeName: string
  alert?: { convoId: string; title: string; body: string }
}

/** Reports unsent messages to the service worker while the page is hidden. Returns a function that stops watching. */
export function watchUnsent(me: Catbird, storeName: string): () => void {
  let registration: ServiceWorkerRegistration | undefined
  /** The conversations that have unsent messages while the page is hidden. */
  const waiting = new Set<string>()
  let reported: string | undefined
  function report() {
    const [convoId] = waiting
    if (convoId === reported || !registration?.active) return
    reported = convoId
    const body = t('Open Catbird to send what you have written.')
    const unsent: Unsent = { storeName, ...(convoId && { alert: { convoId, title: t('Not sent yet'), body } }) }
    registration.active.postMessage({ unsent })
  }
  function check(only?: string) {
    if (only === undefined) waiting.clear()
    for (const { id, info } of document.hidden ? me.conversations() : []) {
      if (id !== (only ?? id)) continue
      // A successor counts the messages of its predecessors.
      if (!info.replacedBy && (info.unsent !== undefined || isBeingSent(me.did, id))) waiting.add(id)
      else waiting.delete(id)
    }
    report()
  }
  const checkAll = () => {
    check()
  }
  const stops = [
    watchDrafts(me.did, check),
    me.on('change', ({ id }) => {
      check(id)
    }),
  ]
  document.addEventListener('visibilitychange', checkAll)
  void navigator.serviceWorker.ready.then(ready => {
    registration = ready
    report()
  })
  return () => {
    for (const stop of stops) stop()
    document.removeEventListener('visibilitychange', checkAll)
  }
}
