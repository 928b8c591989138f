// The types of a service worker. TypeScript's built-in ones conflict with the DOM types, which the shared code needs.
import type { Unsent } from '../notifications/unsent.js'

export interface ExtendableEvent extends Event {
  waitUntil(work: Promise<unknown>): void
}

export interface FetchEvent extends ExtendableEvent {
  request: Request
  respondWith(response: Promise<Response>): void
}

interface Events {
  install: ExtendableEvent
  activate: ExtendableEvent
  fetch: FetchEvent
  /** A page has loaded a language, or was left with unsent messages. */
  message: ExtendableEvent & { data: { language?: string; unsent?: Unsent } | null }
  /** Safari passes a declarative push as a notification. */
  push: ExtendableEvent & { data: { text(): string } | null; notification?: Notification | null }
  pushsubscriptionchange: ExtendableEvent
  notificationclose: ExtendableEvent
  notificationclick: ExtendableEvent & { notification: Notification }
}

interface Page {
  url: string
  focused: boolean
  focus(): Promise<unknown>
  postMessage(message: unknown): void
}

interface Scope {
  registration: ServiceWorkerRegistration
  clients: {
    claim(): Promise<void>
    matchAll(options: { type: 'window'; includeUncontrolled: boolean }): Promise<Page[]>
    openWindow(url: string): Promise<unknown>
  }
  skipWaiting(): Promise<void>
  addEventListener<E extends keyof Events>(name: E, listener: (event: Events[E]) => void): void
}

export const worker = self as unknown as Scope
