// tier: long, slow
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { registerMember } from '../../typescript/test/support/baremembers.js'
import { press } from './actions.js'
import { button, createGroup, dialog, log, show } from './chat-support.js'
import { Demo, screenshots } from './support.js'
import { becomes } from './worker-support.js'

declare const handles: Record<string, string>
declare const displayNames: Record<string, string>

test('the screens of a group of 42', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const users = Array.from({ length: 40 }, (_, i) => `climber${String(i)}`)
  const later = Array.from({ length: 19 }, (_, i) => `novice${String(i)}`)
  for (const user of [...users, ...later]) await registerMember(demo.cluster, `did:example:${user}`)
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob', { size: 'phone' })])
  const lookedUp = await bob.evaluateHandle(
    users => {
      for (const user of users) handles[user] = `${user}.example.com`
      displayNames.climber9 = 'Zoë Müller'
      displayNames.climber30 = 'Max Amsel'
      const [dids, handleOf] = [new Set<string>(), me.handleOf.bind(me)]
      me.handleOf = did => {
        dids.add(did)
        return handleOf(did)
      }
      return dids
    },
    [...users, ...later],
  )
  const id = await createGroup(alice, 'Climbing', ['bob', ...users])
  await show(bob, id)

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
    const first = ['bob', 'alice', ...users.slice(0, 8).map(user => `${user}.example.com`)]
    await becomes(() => members.locator('.who').allInnerTexts(), first)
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
    await button(dialog(bob, 'Details'), 'Close').click()
  })

  await t.test('a second group of 60 takes a few taps and no lookup, and no line names only some', async () => {
    await alice.evaluate(({ id, later }) => me.conversation(id).add(...later.map(user => `did:example:${user}`)), {
      id,
      later,
    })
    await button(log(bob), '5 others').click()
    await log(bob).getByText('novice18.example.com').waitFor()
    const nameless = async (id: string) => {
      const people = await Promise.all(me.conversation(id).info.members.map(did => me.person(did)))
      return people.filter(({ handle }) => !handle).length
    }
    await becomes(() => bob.evaluate(nameless, id), 0)
    await bob.evaluate(() => (location.hash = ''))
    await bob.reload() // The page forgets the handles, so a lookup would also lose them.
    const calls = await bob.getByRole('navigation').evaluateHandle(() => {
      const [asked, resolve] = [[] as string[], me.resolve.bind(me)]
      me.handleOf = did => Promise.resolve(void asked.push(did))
      me.resolve = account => {
        if (!account.startsWith('did:')) asked.push(account)
        return resolve(account)
      }
      return asked
    })
    await press(bob, 'New group')
    await bob.getByLabel('Name', { exact: true }).fill('Summer party')
    await bob.getByLabel('Everybody from').selectOption('Climbing')
    await bob.getByText('60 people chosen').waitFor()
    await screenshots(bob, 'large-picker')
    await bob.getByRole('textbox', { name: 'People' }).fill('mueller')
    await becomes(() => bob.getByRole('checkbox', { name: /^(?!New members)/ }).count(), 1)
    await bob.getByRole('checkbox', { name: 'Zoë Müller' }).click()
    await bob.getByText('59 people chosen').waitFor()
    await button(bob, 'Create group').click()
    await bob.locator('.chat-header').getByText('60 members').waitFor()
    await log(bob).getByText('end-to-end encrypted').waitFor()
    assert.deepEqual([await log(bob).getByText('added').count(), await calls.jsonValue()], [0, []])
  })

  await t.test('a whole name is one person, and “Everybody from …” leaves out who is blocked', async () => {
    await bob.evaluate(() => me.block('did:example:climber30'))
    await press(bob, 'Back')
    await press(bob, 'New group')
    const blocked = bob.getByRole('checkbox', { name: /Max Amsel.*Blocked/ })
    await blocked.waitFor()
    await bob.getByLabel('Everybody from').selectOption('Climbing')
    await bob.getByText('59 people chosen').waitFor()
    assert.equal(await blocked.isChecked(), false)
    await screenshots(bob, 'large-blocked')
    await press(bob, 'Choose nobody')
    await bob.getByRole('textbox', { name: 'People' }).fill('Zoe Müller ')
    await button(bob, 'Create group').click()
    await bob.locator('.chat-header').getByText('Zoë Müller').waitFor()
    assert.equal(await bob.getByRole('dialog').count(), 0)
  })
})
