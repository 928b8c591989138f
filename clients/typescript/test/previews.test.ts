// tier: more
// Dimensions and previews in messages. The web app's tests make real ones in Chromium.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { preparePicture, prepareVideo, type Attachment, type NewFile } from '@catbird/client'
import { toPart } from '../src/content/attachment.js'
import { meaningOf } from '../src/content/meaning.js'
import { encodeContent, newContent } from '../src/content/mimi.js'
import { copyableStore, joined, open, until } from './support/clients.js'
import { messagesIn, recordsWith, showsMessages } from './support/timeline.js'

const bytes = (...parts: (string | number[])[]) =>
  new Uint8Array(
    Buffer.concat(parts.map(part => (typeof part === 'string' ? Buffer.from(part, 'latin1') : Buffer.from(part)))),
  )
const be = (n: number) => [n >> 8, n & 0xff]
const le = (n: number) => [n & 0xff, n >> 8]

// Only the heads, which are all that the client reads.
const jpeg = (side: number, rest = '') => bytes('\xff\xd8\xff\xe0\0\x02\xff\xc0\0\x11\x08', be(side), be(8), rest)
const png = (side: number, chunk = 'IDAT') =>
  bytes('\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0', be(side), '\0\0\0\x08-----crc!', `\0\0\0\0${chunk}crc!\0\0\0\0IENDcrc!`)
const webp = (chunk: string, ...body: (string | number[])[]) => bytes(`RIFFsizeWEBP${chunk}size`, ...body)
const lossy = (side: number) => webp('VP8 ', 'tag\x9d\x01\x2a', le(side), le(8))
const lossless = (side: number) => webp('VP8L', '\x2f', le(side - 1), '\0\0')
const extended = (side: number, flags = 0) => webp('VP8X', [flags, 0, 0, 0, 7, 0, 0], le(side - 1), '\0')

const photo = (mark: string): NewFile => ({
  ...{ data: bytes('pixels'), name: 'picture.jpg', type: 'image/jpeg', width: 3000, height: 4000 },
  preview: { type: 'image/jpeg', data: jpeg(8, mark) },
})
const looks = ({ width, height, preview }: Attachment | NewFile) => [width, height, preview]

/** Returns the file of a message in which another client has put `value` into the extension. */
function received(value: unknown): Attachment {
  const none = new Uint8Array()
  const file = { url: 'catbird:a/b', name: 'a', type: 'image/png', size: 1, description: '' }
  const part = toPart({ ...file, key: none, nonce: none, sha256: none })
  const data = encodeContent(
    newContent('did:plc:a', 'a', { part, extensions: new Map([['blue.catbird.previews', value]]) }),
  )
  return meaningOf({ data, typed: true, createdAt: '' }).files[0]!
}

describe('previews', () => {
  test('of other senders count only if they are small still bitmaps', () => {
    for (const [make, type] of [
      [jpeg, 'jpeg'],
      [png, 'png'],
      [lossy, 'webp'],
      [lossless, 'webp'],
      [extended, 'webp'],
    ] as const) {
      const data = make(1024)
      assert.deepEqual(looks(received([[4, 3, data]])), [4, 3, { type: `image/${type}`, data }])
      const cut = Array.from({ length: Math.min(data.length, 24) }, (_, length) => data.slice(0, length))
      for (const bad of [make(1025), ...cut]) assert.deepEqual(looks(received([[4, 3, bad]])), [4, 3, undefined])
    }
    const others = [
      png(8, 'acTL'),
      png(8, 'IHDR'),
      extended(8, 2),
      jpeg(0),
      jpeg(8, '-'.repeat(65_536)),
      bytes('<svg/>'),
      'text',
    ]
    for (const bad of others) assert.equal(received([[4, 3, bad]]).preview, undefined)
    for (const side of [0, -1, 1.5, 65_536, 2n ** 60n, '4', null])
      assert.deepEqual(looks(received([[side, 3, png(8)]])), [undefined, undefined, undefined])
    for (const value of [7, null, [], [7], new Map()]) assert.equal(received(value).width, undefined)
  })

  test('arrive with their message, outlast an edit, and leave the store with it', async t => {
    const stores = [copyableStore(), copyableStore()]
    const [alice, bob] = await Promise.all([open(t, { store: stores[0] }), open(t, { store: stores[1] })])
    const chat = await alice.create({ members: [bob.did] })
    const bobChat = await joined(bob, chat.id)

    const uploaded = await chat.upload(bytes('pixels'), photo('second preview'))
    const id = await chat.post({ text: 'typo', files: [{ data: bytes('notes') }, photo('first preview'), uploaded] })
    await chat.edit(id, 'summit')
    const [entry] = messagesIn(await showsMessages(bobChat, 'summit (edited)'))
    const expected = [[undefined, undefined, undefined], looks(photo('first preview')), looks(photo('second preview'))]
    assert.deepEqual(entry?.files.map(looks), expected)
    assert.equal(await (await bobChat.download(entry!.files[1]!)).text(), 'pixels')

    for (const store of stores) assert.notDeepEqual(recordsWith(store, 'first preview'), [])
    await chat.post({ files: [photo('third preview')], expiresIn: 1 })
    await chat.delete(id)
    for (const one of [chat, bobChat]) await showsMessages(one, '(deleted)')
    for (const [i, client] of [alice, bob].entries())
      await until(client, 'timeline', () => recordsWith(stores[i]!, ' preview').length === 0)

    for (const bad of [
      { width: 4 },
      { ...photo(''), height: 0 },
      { ...photo(''), preview: { type: 'image/png', data: png(2000) } },
    ]) {
      await assert.rejects(chat.post({ files: [{ ...bad, data: bytes('a') }] }), { code: 'InvalidRequest' })
      await assert.rejects(chat.post({ files: [{ ...uploaded, height: undefined }] }), { code: 'InvalidRequest' })
    }
  })

  test('cannot be made in Node, which says so instead of keeping the metadata', async () => {
    const data = new Blob([jpeg(8)])
    await assert.rejects(preparePicture(data), { code: 'PictureUnreadable' })
    await assert.rejects(preparePicture('photo.jpg' as never), { code: 'InvalidRequest' })
    await assert.rejects(prepareVideo(data), { code: 'VideoUnreadable' })
  })
})
