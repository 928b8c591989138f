// tier: long, slow
// Where an open conversation stands after messages that the user has not watched arriving.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird, memoryStore, trustOnFirstUse } from '@catbird/client'
import { box, button, choose, log, message, show } from './chat-support.js'
import { Demo, openConversation, screenshots } from './support.js'
import { becomes, setWindow } from './worker-support.js'

const [ALICE, BOB] = ['did:example:alice', 'did:example:bob']

test('unread messages', async t => {
  const demo = await Demo.start()
  const alice = await Catbird.open({
    service: demo.cluster.url,
    did: ALICE,
    deviceId: 'laptop',
    token: () => demo.cluster.token(ALICE),
    store: memoryStore(),
    identity: trustOnFirstUse(),
  })
  t.after(async () => {
    await alice.close()
    await demo.close()
  })
  const bob = await demo.open('bob', { size: 'phone' })
  const chat = await alice.create({ name: 'Rovers', members: [BOB] })
  await show(bob, chat.id)
  await button(bob, 'Accept').click()
  await box(bob).waitFor()
  const address = bob.url()
  const post = (word: string, count: number) =>
    Promise.all(Array.from({ length: count }, (_, i) => chat.post(`${word} ${String(i + 1)}.`)))
  const whileClosed = async (work: () => Promise<unknown>) => {
    await bob.goto('about:blank')
    await work()
    await bob.goto(address)
    await box(bob).waitFor()
  }
  const unread = () => bob.evaluate(id => me.conversation(id).info.unread, chat.id)
  /** The text below the line, if the line is on the screen. */
  const belowLine = () =>
    log(bob).evaluate(view => {
      const line = view.querySelector('.unread-line')
      const [{ top, bottom }, y] = [view.getBoundingClientRect(), line?.getBoundingClientRect().y ?? NaN]
      return y >= top && y < bottom ? line?.nextElementSibling?.querySelector('.message-text')?.textContent : 'no line'
    })
  const isAtEnd = () => log(bob).evaluate(view => view.scrollHeight - view.scrollTop - view.clientHeight < 2)
  const readAll = async () => {
    await log(bob).press('End')
    await becomes(unread, 0)
    await becomes(isAtEnd, true)
  }
  /** Of 30 messages, only those on the screen become read. */
  const startsAt = async (word: string) => {
    await message(bob, `${word} 30.`).waitFor()
    await becomes(async () => (await unread()) < 30, true)
    assert.deepEqual([await belowLine(), (await unread()) > 10], [`${word} 1.`, true])
  }

  await t.test('an app that starts in the conversation shows the first one', async () => {
    await whileClosed(() => post('Closed', 30))
    await startsAt('Closed')
  })

  await t.test('a reload goes on at the first that is still unread', async () => {
    await bob.goto('about:blank')
    const { conversations } = await demo.cluster.call<{ conversations: { unreadCount: number }[] }>(
      BOB,
      'getConvos',
      {},
    )
    await bob.goto(address)
    await becomes(belowLine, `Closed ${String(31 - (conversations[0]?.unreadCount ?? 0))}.`)
    await readAll()
  })

  await t.test('so does an app that was in the background', async () => {
    await setWindow(bob, 'hidden')
    await post('Hidden', 30)
    await becomes(unread, 30)
    await setWindow(bob, 'focused')
    await startsAt('Hidden')
    await readAll()
  })

  await t.test('and one that was offline', async () => {
    await bob.context().setOffline(true)
    await post('Offline', 30)
    await bob.context().setOffline(false)
    await startsAt('Offline')
    await readAll()
  })

  await t.test('a few get the line too, and one that the user sees arriving does not', async () => {
    await whileClosed(() => post('Few', 2))
    await becomes(belowLine, 'Few 1.')
    await becomes(unread, 0)
    await post('Live', 1)
    await message(bob, 'Live 1.').waitFor()
    await becomes(unread, 0)
    assert.deepEqual([await belowLine(), await isAtEnd()], ['Few 1.', true])
  })

  await t.test('those that another device has read get none', async () => {
    await whileClosed(async () => {
      const seq = (await chat.entry((await post('Elsewhere', 30)).at(-1) ?? ''))?.seq
      await demo.cluster.call(BOB, 'updateRead', { convoId: chat.id, seq })
    })
    await message(bob, 'Elsewhere 30.').waitFor()
    await becomes(async () => [await unread(), await belowLine(), await isAtEnd()], [0, 'no line', true])
  })

  await t.test('more than the page holds start at the first one too', async () => {
    await whileClosed(async () => {
      for (const word of ['Holiday', 'More', 'Still more']) await post(word, 75)
    })
    await bob.waitForFunction(id => me.conversation(id).info.lastMessage?.text === 'Still more 75.', chat.id)
    await becomes(async () => [await belowLine(), (await unread()) < 225], ['Holiday 1.', true])
  })

  await t.test(
    'what was scrolled through is read, and the conversation opens behind it, and stays there for a reply',
    async () => {
      for (const text of ['Holiday 20.', 'Holiday 40.', 'Holiday 60.'])
        await message(bob, text).evaluate(row => row.scrollIntoView({ block: 'end' }))
      await log(bob).press('Shift')
      await becomes(async () => [164, 165].includes(await unread()), true)
      const next = 226 - (await unread())
      await button(bob, 'Back').click()
      await openConversation(bob, 'Rovers')
      await becomes(belowLine, `Holiday ${String(next)}.`)
      await choose(bob, `Holiday ${String(next)}.`, 'Reply')
      await box(bob).fill('Agreed')
      await box(bob).press('Enter')
      await bob.waitForFunction(id => me.conversation(id).info.lastMessage?.text === 'Agreed', chat.id)
      assert.deepEqual([await belowLine(), (await unread()) > 100], [`Holiday ${String(next)}.`, true])
      await readAll()
    },
  )

  await t.test('the view stays when more of a backlog follows what has been read', async () => {
    let resume = () => {}
    const paused = new Promise<void>(resolve => (resume = resolve))
    await setWindow(bob, 'hidden')
    await post('First', 10)
    await becomes(unread, 10)
    await whileClosed(async () => {
      await post('Rest', 30)
      await bob.route('**/xrpc/**', route => paused.then(() => route.fallback()))
    })
    await becomes(unread, 0)
    resume()
    await message(bob, 'Rest 30.').waitFor()
    await becomes(async () => (await unread()) < 30, true)
    assert.equal(await belowLine(), 'First 1.')
  })

  await t.test(
    'a backlog says that it is loading, and a message that is written meanwhile stays in sight',
    async () => {
      await readAll()
      let resume = () => {}
      const paused = new Promise<void>(resolve => (resume = resolve))
      let late = ''
      await whileClosed(async () => {
        const middle = (await chat.entry((await post('Early', 65)).at(-1)!))!.seq!
        late = (await post('Late', 65))[19]!
        const isSecondPage = (url: URL) => Number(url.searchParams.get('sinceSeq')) > middle
        await bob.route(isSecondPage, route => paused.then(() => route.fallback()))
      })
      await bob.getByText('Loading new messages…').waitFor()
      // The page need not show the end of the first page, because it stands at the first unread message.
      await message(bob, 'Early 1.').waitFor()
      await becomes(
        () => bob.evaluate(([id, late]) => me.conversation(id).entry(late).then(Boolean), [chat.id, late] as const),
        true,
      )
      await box(bob).fill('Gym closed')
      await box(bob).press('Enter')
      await message(bob, 'Gym closed').waitFor()
      await screenshots(bob, 'unread-loading')
      resume()
      await message(bob, 'Late 65.').waitFor()
      await bob.getByText('Loading new messages…').waitFor({ state: 'detached' })
      await becomes(async () => [await unread(), await isAtEnd()], [0, true])
    },
  )
})
