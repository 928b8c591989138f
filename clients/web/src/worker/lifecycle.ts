import { worker } from './scope.js'

/** Makes a new version take over at once. Open pages reload when that loses nothing. */
export function takeOver(): void {
  worker.addEventListener('install', () => void worker.skipWaiting())
  worker.addEventListener('activate', event => {
    event.waitUntil(worker.clients.claim())
  })
}
