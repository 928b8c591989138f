import assert from 'node:assert/strict'
import axe from 'axe-core'
import type { Page } from 'playwright-core'

/** Fails if axe-core, with all its default rules, finds a violation on the page as it is now. */
export async function checkAccessibility(page: Page, name = page.url()): Promise<void> {
  // A script tag would break the page's policy.
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe.source)
  const found = await page.evaluate(async () => {
    const { violations } = await (window as unknown as { axe: typeof axe }).axe.run({
      resultTypes: ['violations'],
      preload: false, // It would fetch the style sheets and the media.
    })
    return violations.flatMap(({ id, nodes }) => nodes.map(node => `${id}: ${node.html}\n${node.failureSummary}`))
  })
  assert.ok(found.length === 0, `axe-core reports on ${name}:\n${found.join('\n')}`)
}
