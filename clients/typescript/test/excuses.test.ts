// tier: more
// A member who may not delete a message cannot help the server to withhold it.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Conversation, Group } from '@catbird/client'
import type { Page } from '../src/api/api.js'
import { composeDeletion } from '../src/content/compose.js'
import { reportTag } from '../src/content/mimi.js'
import { gapsOf, joined, open, texts, until } from './support/clients.js'
import { engine } from './support/mls.js'
import { editing } from './support/updates.js'

/** Sends a deletion that the client would refuse. */
async function forgeDeletion(t: TestContext, did: string, chat: Conversation, replaces: string): Promise<void> {
  const { data } = composeDeletion({ did, convoId: chat.id }, { replaces })
  const prototype = Object.getPrototypeOf(await engine.createGroup(await engine.createSigner(did, 'x'), 'aa')) as Group
  const { encrypt } = prototype
  const forged = t.mock.method(prototype, 'encrypt', function (this: Group, honest: Uint8Array, header: Uint8Array) {
    header.set(reportTag(data), Buffer.from(header).indexOf(reportTag(honest)))
    return encrypt.call(this, data, header)
  })
  await chat.post('replaced')
  forged.mock.restore()
}

const without = (seq: number) =>
  editing({
    getMessages(page: Page) {
      const periods = [{ fromSeq: 0, toSeq: seq - 1 }, { fromSeq: seq + 1 }]
      Object.assign(page, { periods, messages: page.messages.filter(entry => entry.seq !== seq) })
    },
  })

for (const kind of ['a plain direct conversation', 'an upgraded group']) {
  for (const hasRight of [false, true]) {
    const title = `a deletion ${hasRight ? 'with' : 'without'} the right ${hasRight ? 'excuses a' : 'excuses no'} message`
    test(`${title} of send(), in ${kind}`, async t => {
      const [alice, bob] = await Promise.all([open(t, { protection: 'off' }), open(t, { protection: 'off' })])
      const phone = await open(t, { did: bob.did, deviceId: 'phone', protection: 'off' })
      const isGroup = kind === 'an upgraded group'
      let aliceChat = await (isGroup ? alice.create({ members: [bob.did] }) : alice.direct(bob.did))
      const { id } = aliceChat
      const [bobChat] = [await joined(bob, id), await joined(phone, id)]
      await phone.close()
      await aliceChat.send('dropped')
      await aliceChat.send('next')
      const { seq, id: dropped } = (await bobChat.messages().next()).value!
      if (isGroup) {
        await alice.close()
        aliceChat = (await open(t, { ...alice.options, protection: 'preferred' })).conversation(id)
        await aliceChat.updateKeys()
        await until(bob, 'change', () => bobChat.info.protected)
      }
      const [did, chat] = hasRight ? [alice.did, aliceChat] : [bob.did, bobChat]
      await forgeDeletion(t, did, chat, dropped)
      await bobChat.send('last')

      const phoneChat = (await open(t, { ...phone.options, fetch: without(seq) })).conversation(id)
      await texts(phoneChat, 'last')
      assert.deepEqual(gapsOf(phoneChat), hasRight ? [] : ['withheld'])
    })
  }
}
