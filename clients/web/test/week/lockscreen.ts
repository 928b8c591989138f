// A device whose app is closed: only its service worker runs, and gets the pushes that the server has sent.
import { setTimeout as delay } from 'node:timers/promises'
import type { startPushService } from '../../../typescript/test/support/pushservice.js'
import { observeWorker } from '../worker-support.js'
import { isFault, type Judge } from './judge.js'
import { readNotifications } from './screen.js'
import { PATIENCE, type Visit } from './visit.js'

export type Pushes = ReturnType<Awaited<ReturnType<typeof startPushService>>['subscribe']>

const checks = new WeakMap<Pushes, number>()

/** Delivers pushes until the notifications are right. What stays wrong is a fault. */
export async function receivePushes({ page, viewer }: Visit, url: string, pushes: Pushes, judge: Judge): Promise<void> {
  const worker = await observeWorker(page.context(), new URL('.', url).href)
  const checkedAt = checks.get(pushes)
  checks.set(pushes, viewer.truth.now)
  // A notification has no event.
  for (const end = Date.now() + PATIENCE; ; await delay(200)) {
    while (pushes.waiting.length > 0) await worker.deliver((await pushes.next()).text)
    const findings = judge.ofNotifications(await worker.page.evaluate(readNotifications), viewer, checkedAt)
    if (!findings.some(isFault) || Date.now() > end) return judge.record(viewer.device, findings)
  }
}
