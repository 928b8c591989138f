// tier: more
// The stores that release 0.4 leaves with gaps, and after a crash. The recorded ones have neither.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ConversationInfo } from '@catbird/client'
import { importHistory } from '@catbird/client/archive'
import { gapsOf, open, reaches } from './support/clients.js'
import { replayScene } from './support/scenes.js'
import { recordsWith, shows, showsMessages } from './support/timeline.js'

test('the gaps of release 0.4 keep their places, and an archive and a deletion still close them', async t => {
  type Notes = { id: string; gaps: ConversationInfo['gaps']; withheld: string; archive: Uint8Array; code: string }
  const { id, gaps, withheld, archive, code, device } = await replayScene<Notes>(t, '0.4-gaps')
  const chat = (await open(t, device('alice'))).conversation(id)
  const phone = await open(t, device('phone'))
  const phoneChat = phone.conversation(id)
  const timeline = await phoneChat.timeline()
  assert.deepEqual([phoneChat.info.gaps, gapsOf(phoneChat)], [gaps, ['newDevice', 'withheld']])
  await shows(timeline, '[missing]', 'two', '[missing]', 'four')
  await importHistory(phone, archive, code)
  await shows(timeline, 'one', 'two', '[missing]', 'four')
  await chat.delete(withheld)
  await shows(timeline, 'one', 'two', 'four')
  assert.deepEqual(gapsOf(phoneChat), [])
})

test('wherever release 0.4 has crashed, its store loses no message, and keeps nothing of a forgotten conversation', async t => {
  const { id, posted, crashes, device } = await replayScene<{ id: string; posted: string[]; crashes: string[] }>(
    t,
    '0.4-crashes',
  )
  assert.ok(crashes.length > 5)
  for (const options of crashes.map(device)) {
    const again = await open(t, options)
    const removed = await reaches(again, id, 'removed')
    await showsMessages(removed, ...posted)
    await removed.forget()
    await again.close()
    const left = [...options.store.values.keys()].filter(key => key.includes(id))
    assert.deepEqual([left, recordsWith(options.store, 'door code')], [[], []])
  }
})
