import assert from 'node:assert/strict'
import { test } from 'node:test'
import { registerMember } from '../../typescript/test/support/baremembers.js'
import { button, createGroup, show } from './chat-support.js'
import { Demo, screenshots } from './support.js'

declare const handles: Record<string, string>
declare const displayNames: Record<string, string>

test('the screens of a group of 42', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const users = Array.from({ length: 40 }, (_, i) => `climber${String(i)}`)
  for (const user of users) await registerMember(demo.cluster, `did:example:${user}`)
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob', { size: 'phone' })])
  const lookedUp = await bob.evaluateHandle(users => {
    for (const user of users) handles[user] = `${user}.example.com`
    displayNames.climber9 = 'Zoë Müller'
    displayNames.climber30 = 'Max Amsel'
    const [dids, handleOf] = [new Set<string>(), me.handleOf.bind(me)]
    me.handleOf = did => {
      dids.add(did)
      return handleOf(did)
    }
    return dids
  }, users)
  await show(bob, await createGroup(alice, 'Climbing', ['bob', ...users]))

  await t.test('an invitation names five, and Accept stays in sight', async () => {
    const invitation = bob.getByRole('region', { name: 'Invitation', exact: true })
    const isInSight = () =>
      button(bob, 'Accept').evaluate(element => {
        const { x, width, bottom } = element.getBoundingClientRect()
        return document.elementFromPoint(x + width / 2, bottom - 2) === element
      })
    await invitation.getByText('and 36 others').waitFor()
    assert.ok(await isInSight())
    await screenshots(bob, 'large-invitation')
    assert.ok(await lookedUp.evaluate(dids => dids.size < 10))

    await invitation.getByLabel('Name all members').check()
    await invitation.getByText('climber39.example.com').waitFor()
    assert.ok(await isInSight())
    await screenshots(bob, 'large-invitation-all')
    await button(bob, 'Accept').click()
  })

  await t.test('the members can be searched by name and by handle', async () => {
    await bob.getByRole('button', { name: /details/i }).click()
    const members = bob.getByRole('region', { name: 'Members' })
    await members.getByRole('searchbox').fill('nobody')
    await members.getByText('No member was found.').waitFor()
    for (const [query, shown] of [
      [' @Climber39.example.com ', 'climber39.example.com'],
      ['muller zoe', 'Zoë Müller'],
      ['admin', 'Admin'],
    ] as const) {
      await members.getByRole('searchbox').fill(query)
      await members.getByText(shown).waitFor()
      assert.equal(await members.getByRole('listitem').count(), 1)
    }
    // Every handle has these letters.
    await members.getByRole('searchbox').fill('am')
    await members.getByRole('listitem').first().getByText('Max Amsel').waitFor()
    await screenshots(bob, 'large-members')
  })
})
