import assert from 'node:assert/strict'
import type { CDPSession, Page } from 'playwright-core'

interface Internals {
  _connection: { toImpl(page: Page): { delegate: { _mainFrameSession: { _client: Pick<CDPSession, 'send'> } } } }
}

/** Freezes a tab as a phone does in the background, and returns the function that thaws it. */
export async function freeze(page: Page): Promise<() => Promise<void>> {
  // Chromium freezes only a hidden tab. Playwright keeps each one visible, and only its own session can end that.
  const session = (page as unknown as Internals)._connection.toImpl(page).delegate._mainFrameSession._client
  const event = await page.evaluateHandle(() => {
    const event = { seen: false }
    document.addEventListener('freeze', () => (event.seen = true))
    return event
  })
  await session.send('Emulation.setFocusEmulationEnabled', { enabled: false })
  await session.send('Page.setWebLifecycleState', { state: 'frozen' })
  return async () => {
    await session.send('Page.setWebLifecycleState', { state: 'active' })
    await session.send('Emulation.setFocusEmulationEnabled', { enabled: true })
    assert.ok(await event.evaluate(({ seen }) => seen), 'the tab was frozen')
  }
}
