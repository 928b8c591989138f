// tier: more
// A changed client reuses the ids of its messages. Earlier members must see whatever a newcomer would see.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { randomId, toBase64, toUtf8 } from '../src/base/bytes.js'
import { concat } from '../src/base/tls.js'
import { composeDeletion, composeMessage } from '../src/content/compose.js'
import { contentId, decodeContent, encodeContent, reportTag, roomUri, withDraftId } from '../src/content/mimi.js'
import { encodeMessageId, encodeReportTag, encodeSentAgain } from '../src/mls/header.js'
import { cluster, identity, storedTexts } from './support/clients.js'
import { enter, Liar, store } from './support/liar.js'
import { engine } from './support/mls.js'
import { showsMessages } from './support/timeline.js'

test('a message is a duplicate only if its content is the same', async t => {
  const { bob, aliceChat, bobChat, id: convoId } = await Liar.start(t)
  const signer = await engine.createSigner(bob.did, 'changed')
  await identity.publish!(signer)
  const commit = await enter(signer, bob.did, convoId)
  await store(bob.did, convoId, commit)
  let { group } = commit
  const since = Date.now() - 60_000

  async function send(data: Uint8Array, id: string, isTyped = true) {
    const tag = isTyped ? encodeReportTag(reportTag(data)) : []
    const sent = await group.encrypt(data, concat([encodeMessageId(id, undefined, since), encodeSentAgain(), tag]))
    group = sent.group
    const ciphertext = { $bytes: toBase64(sent.message) }
    await cluster.call(bob.did, 'sendMessage', { convoId, epoch: group.epoch, ciphertext })
  }
  const compose = (text: string) => composeMessage({ did: bob.did, convoId }, { text }).data
  const idOf = (data: Uint8Array) => contentId(data, bob.did, roomUri(convoId))
  const shown = ['before']
  const shows = (...added: string[]) => {
    shown.push(...added)
    return showsMessages(aliceChat, ...shown)
  }

  await t.test('with the id of a deleted message', async () => {
    const [id, first] = [randomId(), compose('regretted')]
    await send(first, id)
    await showsMessages(aliceChat, ...shown, 'regretted')
    await send(composeDeletion({ did: bob.did, convoId }, { replaces: idOf(first) }, {}).data, randomId())
    await showsMessages(aliceChat, ...shown, '(deleted)')
    for (const data of [first, compose('more spam')]) await send(data, id)
    await shows('(deleted)', 'more spam')
  })

  await t.test('with a second id', async () => {
    const draft = idOf(compose('draft'))
    for (const text of ['photo', 'photo', 'no photo'])
      await send(encodeContent(withDraftId(decodeContent(compose(text)), draft)), randomId())
    await shows('photo', 'no photo')
  })

  await t.test('without a type, where the other text counts as an edit', async () => {
    const id = randomId()
    for (const text of ['raw', 'raw', 'raw spam']) await send(toUtf8(text), id, false)
    await shows('raw spam (edited)')
  })

  await t.test('with the id of the header, and an admin can delete it', async () => {
    const [id, welcome, spam] = [randomId(), compose('welcome'), compose('spam')]
    for (const data of [welcome, welcome, spam, spam, compose('end')]) await send(data, id)
    await shows('welcome', 'spam', 'end')
    assert.deepEqual((await storedTexts(aliceChat)).slice(-4), ['raw spam', 'welcome', 'spam', 'end'])
    await aliceChat.delete(idOf(spam))
    await showsMessages(bobChat, ...shown.with(-2, '(deleted)'))
  })
})
