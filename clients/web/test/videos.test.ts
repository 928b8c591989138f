// tier: long, slow
// What a video loses and keeps on its way, and files that are too large.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import { mediaKindOf, prepareVideo } from '@catbird/client'
import type { Locator } from 'playwright-core'
import { problem, row as listed } from './actions.js'
import { box, button, choose, createGroup, dialog, message } from './chat-support.js'
import { boxOf, clip, cutOpenGop, examine, leaksOf, tagged } from './clips.js'
import { SECRET, type Sample } from './samples.js'
import { Demo, openConversation, screenshots } from './support.js'

const bare = async (file: Blob) => Buffer.from(await (await prepareVideo(file)).data.arrayBuffer())
const blobOf = (...parts: Buffer[]) => new Blob(parts.map(part => new Uint8Array(part)))

test('a video loses its place, time and device, and keeps every frame and its rotation', async t => {
  for (const [name, options, timed, sign] of [
    ['android.mp4', '', false, 'loci'],
    ['camera.mov', '-c:a pcm_s16le -movflags faststart', true, '\xa9xyz'],
    ['iphone.mov', '-movflags use_metadata_tags', true, 'mdta'],
    ['fragments.mp4', '-g 10 -movflags frag_keyframe+empty_moov', false, 'loci'],
  ] as const)
    await t.test(name, async () => {
      const { buffer } = await clip(name, { options, timed })
      assert.deepEqual([leaksOf(buffer).includes(sign), buffer.includes(SECRET)], [true, timed])
      const result = await bare(blobOf(buffer, boxOf('uuid', SECRET), Buffer.from(SECRET)))
      const [before, after] = [await examine(buffer), await examine(result)]
      assert.deepEqual([leaksOf(result), before.hasTime, after.hasTime], [[], true, false])
      assert.deepEqual([after.frames, after.corners, after.streams.length], [before.frames, ['blue', 'red'], 2])
    })

  const { buffer } = await clip('plain.mp4')
  await t.test('also between its samples', async () => {
    const [mdat, moov] = [buffer.indexOf('mdat') - 4, buffer.lastIndexOf('moov') - 4]
    const head = Buffer.from(buffer.subarray(0, moov))
    head.writeUInt32BE(moov - mdat + SECRET.length, mdat)
    const result = await bare(blobOf(head, Buffer.from(SECRET), boxOf('meta', SECRET), buffer.subarray(moov)))
    assert.deepEqual([leaksOf(result), (await examine(result)).frames], [[], (await examine(buffer)).frames])
  })

  await t.test('only its index is read', async t => {
    const reads = t.mock.method(Blob.prototype, 'arrayBuffer')
    await prepareVideo(blobOf(buffer))
    const bytes = reads.mock.calls.reduce((sum, call) => sum + (call.this as Blob).size, 0)
    assert.ok(bytes > 0 && bytes < buffer.length - buffer.lastIndexOf('moov') + 200, `${String(bytes)} bytes`)
  })

  await t.test('a damaged file is refused, or comes back bare', () =>
    checkDamaged(buffer, buffer.lastIndexOf('moov'), buffer.indexOf('udta')),
  )
})

async function checkDamaged(buffer: Buffer, from: number, to: number): Promise<void> {
  await assert.rejects(bare(blobOf(buffer.subarray(0, -50))), { code: 'VideoUnreadable' })
  for (let at = from; at < to; at += 7)
    await bare(blobOf(Buffer.from(buffer).fill(0xff, at, at + 1))).then(
      result => assert.ok(!result.includes('loci') && !result.includes('LOCATION'), `at ${String(at)}`),
      (error: { code?: string }) => assert.equal(error.code, 'VideoUnreadable'),
    )
}

const WEBM = '-c:v libvpx -c:a libopus'

test('WebM, Matroska and 3GP lose their tags and keep every frame, whatever their type', async t => {
  for (const [name, options, type] of [
    ['opus.webm', WEBM, 'video/webm'],
    ['vorbis.webm', '-c:v libvpx-vp9 -c:a libvorbis', 'video/webm'],
    ['live.webm', `${WEBM} -live 1`, 'video/webm'],
    ['extras.mkv', '-c:v libx264 -c:a aac', 'video/x-matroska'],
    ['phone.3gp', '-c:v h263 -c:a aac', 'video/mp4'],
  ] as const)
    await t.test(name, async () => {
      const { buffer } = await tagged(name, options, { extras: name === 'extras.mkv' })
      assert.notDeepEqual(leaksOf(buffer), [])
      for (const stated of ['', 'audio/webm', 'image/png'])
        assert.equal(await mediaKindOf(blobOf(buffer).slice(0, undefined, stated)), 'video')
      const { data } = await prepareVideo(blobOf(buffer))
      const result = Buffer.from(await data.arrayBuffer())
      const [before, after] = [await examine(buffer), await examine(result)]
      assert.deepEqual([data.type, leaksOf(result), leaksOf(Buffer.from(after.report))], [type, [], []])
      assert.deepEqual([after.frames, after.streams.length, after.hasTime], [before.frames, 2, false])
      // The name of the software is also in the comments of Vorbis.
      if (type === 'video/webm') assert.ok(!result.includes('Lav'))
      assert.deepEqual(await bare(data), result)
    })

  const { buffer } = await tagged('plain.webm', WEBM)
  await t.test('also after their end', async () => {
    assert.deepEqual(leaksOf(await bare(blobOf(buffer, Buffer.from(SECRET)))), [])
  })
  await t.test('a damaged file is refused, or comes back bare', () =>
    checkDamaged(buffer, 0, buffer.indexOf('LOCATION')),
  )
})

test('other videos are recognized and refused, and sounds are no videos', async () => {
  const kindOf = (buffer: Buffer, type: string) => mediaKindOf(blobOf(buffer).slice(0, undefined, type))
  for (const [name, options] of [
    ...['avi', 'ogv', 'ts', 'm2ts', 'mpg', 'flv', 'wmv'].map(ending => [`other.${ending}`, '-r 25'] as const),
    ['theora.mkv', '-c:v libtheora'],
  ] as const) {
    const { buffer } = await tagged(name, options)
    assert.deepEqual([await kindOf(buffer, ''), await kindOf(buffer, 'audio/ogg')], ['video', 'video'], name)
    await assert.rejects(prepareVideo(blobOf(buffer)), { code: 'VideoUnreadable' }, name)
  }
  for (const [name, type] of [
    ['voice.webm', 'audio/webm'],
    ['voice.mp4', 'audio/mp4'],
    ['song.m4a', ''],
    ['song.ogg', 'video/ogg'],
  ] as const)
    assert.equal(await kindOf((await tagged(name, '-vn')).buffer, type), undefined, name)
  assert.equal(await kindOf((await tagged('scan.tiff', '-frames:v 1')).buffer, ''), 'picture')
  assert.equal(await kindOf(Buffer.from('export const a = 1\n'), 'video/mp2t'), undefined)
})

test('videos in the app', async t => {
  const demo = await Demo.start({ MAX_UPLOAD_BYTES: '500000' })
  t.after(() => demo.close())
  const alice = await demo.open('alice')
  await alice.goto(`${alice.url().replace(/#.*/, '')}&maxFileBytes=500000`)
  await alice.getByRole('navigation', { name: 'Conversations' }).waitFor()
  const id = await createGroup(alice, 'Climbing', [])
  const attach = (...files: Sample[]) => alice.locator('.composer [type=file]').setInputFiles(files)
  const submit = async (text: string) => {
    await box(alice).fill(text)
    await box(alice).press('Enter')
  }
  const saved = async (trigger: Locator) => {
    const [download] = await Promise.all([alice.waitForEvent('download'), trigger.click()])
    return readFile(await download.path())
  }
  const received = async (text: string, name: string) => {
    await message(alice, text).getByRole('img', { name: 'Sent' }).waitFor()
    return saved(message(alice, text).getByRole('button', { name: `Download ${name}` }))
  }
  const plays = async (text: string, name: string) => {
    await button(message(alice, text), `Play ${name}`).click()
    const video = await message(alice, text).locator('video').elementHandle()
    await alice.waitForFunction(video => (video as HTMLVideoElement).currentTime > 0, video)
    return video.evaluate(({ videoWidth, videoHeight }: HTMLVideoElement) => [videoWidth, videoHeight])
  }
  const asFile = (name: string) => alice.getByRole('checkbox', { name })
  const small = await clip('IMG_2.MOV', { options: '-movflags use_metadata_tags', timed: true })
  const large = await clip('IMG_3.MOV', {
    options: '-vf noise=alls=30:allf=t -r 60 -b:v 6M',
    size: '1280x800',
    seconds: 2,
  })
  /** Scaling stays at 0% until the result is called. */
  const holdLibrary = async () => {
    let release = (): void => undefined
    const released = new Promise<void>(resolve => (release = resolve))
    await alice.route('**/shrink-*.js', route => released.then(() => route.continue()))
    return release
  }
  const fetched: string[] = []
  alice.on('request', request => fetched.push(request.url()))

  await t.test('a small one arrives bare and upright, without the library, or unchanged as a file', async () => {
    await attach(
      { ...small, mimeType: 'application/octet-stream', name: 'nameless' },
      { ...small, name: 'raw.mov' },
      small,
    )
    await asFile('raw.mov').check()
    await submit('Small')
    for (const name of ['video.mp4', 'video.mov']) assert.deepEqual(leaksOf(await received('Small', name)), [])
    assert.deepEqual(await received('Small', 'raw.mov'), small.buffer)
    assert.deepEqual(await plays('Small', 'video.mov'), [180, 320])
    assert.ok(!fetched.some(url => url.includes('shrink')))
  })

  await t.test('a forwarded one loses what its sender has left in it', async () => {
    await alice.evaluate(
      async ({ id, bytes }) => {
        const file = { data: new Uint8Array(bytes), type: 'video/quicktime', name: 'old.mov' }
        await me.conversation(id).post({ text: 'From an old app', files: [file] })
      },
      { id, bytes: [...small.buffer] },
    )
    await choose(alice, 'From an old app', 'Forward')
    await dialog(alice, 'Forward to').getByRole('checkbox', { name: 'Climbing' }).check()
    await button(dialog(alice, 'Forward to'), 'Forward').click()
    const copy = message(alice, 'From an old app').filter({ hasText: 'Forwarded' })
    await copy.getByRole('img', { name: 'Sent' }).waitFor()
    assert.deepEqual(leaksOf(await saved(copy.getByRole('button', { name: 'Download old.mov' }))), [])
  })

  await t.test('a WebM without a type arrives bare and plays, and other formats wait for “Send as file”', async () => {
    const [webm, avi] = [await tagged('holiday.webm', WEBM), await tagged('holiday.avi', '')]
    await attach({ ...webm, name: 'holiday' }, { ...avi, name: 'camera', mimeType: 'application/octet-stream' })
    await alice.getByText('no metadata').waitFor()
    await alice
      .getByRole('alert')
      .getByText(/The app cannot read .?camera/)
      .waitFor()
    assert.equal(await button(alice, 'Send').getAttribute('aria-disabled'), 'true')
    await screenshots(alice, 'videos-waiting')
    await asFile('camera').check()
    await submit('Holiday')
    assert.deepEqual(leaksOf(await received('Holiday', 'video.webm')), [])
    assert.deepEqual(await received('Holiday', 'camera'), avi.buffer)
    assert.deepEqual(await plays('Holiday', 'video.webm'), [176, 144])

    await alice.evaluate(
      async ({ id, webm, avi }) => {
        const files = [
          { data: new Uint8Array(webm), type: 'video/webm', name: 'old.webm' },
          { data: new Uint8Array(avi), type: 'video/x-msvideo', name: 'old.avi' },
        ]
        await me.conversation(id).post({ text: 'From a bot', files })
      },
      { id, webm: [...webm.buffer], avi: [...avi.buffer] },
    )
    await choose(alice, 'From a bot', 'Forward')
    const form = dialog(alice, 'Forward to')
    await form.getByRole('checkbox', { name: 'Climbing' }).check()
    await button(form, 'Forward').click()
    await form.getByRole('alert').getByText('cannot remove where and when').waitFor()
    await screenshots(alice, 'videos-forward')
    await form.getByRole('checkbox', { name: 'Send as file' }).check()
    await button(form, 'Forward').click()
    const copy = message(alice, 'From a bot').filter({ hasText: 'Forwarded' })
    await copy.getByRole('img', { name: 'Sent' }).waitFor()
    assert.deepEqual(leaksOf(await saved(copy.getByRole('button', { name: 'Download old.webm' }))), [])
    assert.deepEqual(await saved(copy.getByRole('button', { name: 'Download old.avi' })), avi.buffer)
  })

  await t.test('scaling can be canceled, also after Send', async () => {
    const release = await holdLibrary()
    await attach(large)
    await alice.getByRole('progressbar', { name: 'Scaling down IMG_3.MOV' }).waitFor()
    await screenshots(alice, 'videos-scaling')
    await submit('Never mind')
    await alice.getByText('Keep Catbird open').waitFor()
    await alice.evaluate(() => void (location.hash = ''))
    await listed(alice, 'Sending: Never mind').waitFor()
    await openConversation(alice, 'Climbing')
    await button(alice, 'Cancel IMG_3.MOV').click()
    await alice.getByText('you have canceled its video').waitFor()
    assert.equal(await box(alice).inputValue(), 'Never mind')
    release()

    // The next video would have to wait for one that went on.
    await attach(large)
    await alice.getByText(/Scaling down… [1-9]/).waitFor()
    await button(alice, 'Cancel IMG_3.MOV').click()
    await alice.getByRole('list', { name: 'Attachments' }).waitFor({ state: 'detached' })
  })

  await t.test(
    'one that was being scaled when the app closed goes on, and is a draft again if that is canceled',
    async () => {
      const release = await holdLibrary()
      await alice.reload()
      await attach(large)
      await submit('The goal')
      await alice.getByText('Keep Catbird open').waitFor()
      assert.equal(await alice.getByText('Not sent yet').count(), 0)
      await alice.evaluate(() => void (location.hash = ''))
      await listed(alice, 'Sending: The goal').waitFor()
      await alice.reload()
      await listed(alice, 'Sending: The goal').click()
      await alice.getByText('Keep Catbird open').waitFor()
      await screenshots(alice, 'videos-reopened')
      await button(alice, 'Cancel IMG_3.MOV').click()
      await alice.locator('[data-text="The goal"]').waitFor()
      release()
    },
  )

  await t.test('a large one is scaled to fit, with its sound, upright and bare', async () => {
    assert.ok(large.buffer.length > 1_000_000)
    // The host is unreachable, then has another version, and at last has the code.
    await alice.route('**/shrink-*.js', route => route.abort())
    await alice.reload()
    await box(alice).waitFor()
    await attach(large)
    await problem(alice, /yet to be scaled down.*Check your connection/)
    await screenshots(alice, 'videos-waiting')
    await alice.route('**/shrink-*.js', route => route.fulfill({ status: 404 }))
    await alice.evaluate(() => dispatchEvent(new Event('online')))
    await problem(alice, 'There is a new version')
    await screenshots(alice, 'videos-outdated')
    await alice.route('**/shrink-*.js', route => route.fulfill({ status: 503 }))
    await Promise.all([alice.waitForEvent('load'), button(alice, 'Update').click()])
    await problem(alice, 'The server has a problem')
    await alice.unroute('**/shrink-*.js')
    await alice.evaluate(() => dispatchEvent(new Event('online')))
    await alice.getByText('Scaling down…').waitFor()
    await asFile(large.name).check()
    await alice
      .getByRole('alert')
      .getByText(/IMG_3.MOV.* is too large: it has .* and the limit is 500 kB\.$/)
      .waitFor()
    await asFile(large.name).uncheck()
    await submit('Large')
    const file = await received('Large', 'video.mp4')
    const { streams, corners, hasTime } = await examine(file)
    t.diagnostic(`${String(large.buffer.length)} bytes became ${String(file.length)}`)
    assert.deepEqual([leaksOf(file), hasTime, corners], [[], false, ['blue', 'red']])
    assert.deepEqual(
      streams.map(stream => [stream.codec_name, Math.round(Number(stream.duration))]),
      [
        ['h264', 2],
        ['aac', 2],
      ],
    )
    assert.ok(Math.abs(Number(streams[0]?.nb_frames) - 60) <= 1)
    const [width = 0, height = 0] = await plays('Large', 'video.mp4')
    assert.ok(width <= 720 && height / width === 1.6, `${String(width)} by ${String(height)}`)
  })

  await t.test('one that the browser cannot decode is sent bare, says so, and offers the download', async () => {
    await attach(await clip('hevc.mp4', { options: '-c:v libx265 -tag:v hvc1' }))
    await alice.getByText('no metadata').waitFor()
    await submit('HEVC')
    const row = message(alice, 'HEVC')
    await row.getByRole('img', { name: 'Sent' }).waitFor()
    await button(row, 'Play video.mp4').click()
    await row.getByRole('alert').getByText('This browser cannot play the video.').waitFor()
    await screenshots(alice, 'videos-unplayable')
    assert.deepEqual(leaksOf(await saved(button(row, 'Download'))), [])
  })

  await t.test('a damaged one is sent only as a file', async () => {
    await attach({ ...small, buffer: small.buffer.subarray(0, -50) })
    await alice.getByRole('alert').getByText('The app cannot read').waitFor()
    await button(alice, `Remove ${small.name}`).click()
  })

  await t.test('a file that is too large is refused when it is attached', async () => {
    const file = (name: string, size: number) => ({ name, mimeType: 'application/pdf', buffer: Buffer.alloc(size) })
    await attach(file('maps.pdf', 600_000), file('route.pdf', 500_000))
    await alice.getByText(/maps.pdf.* is too large: it has 600 kB, and the limit is 500 kB/).waitFor()
    await submit('Papers')
    assert.equal((await received('Papers', 'route.pdf')).length, 500_000)
    assert.equal(await alice.getByRole('button', { name: 'maps.pdf' }).count(), 0)
  })

  await t.test('and so is a video, if the browser has no encoder', async () => {
    await alice.addInitScript(() => Reflect.deleteProperty(window, 'VideoEncoder'))
    await alice.reload()
    await openConversation(alice, 'Climbing')
    await attach(large)
    await alice
      .getByRole('alert')
      .getByText(/IMG_3.MOV.*limit is 500 kB. This browser cannot make it small enough. Trim it/)
      .waitFor()
    assert.equal(await button(alice, 'Send').getAttribute('aria-disabled'), 'true')
    await screenshots(alice, 'videos-too-large')
  })
})

test('a video that was cut inside an open GOP keeps its picture', async t => {
  const [demo, cut] = await Promise.all([Demo.start(), cutOpenGop()])
  t.after(() => demo.close())
  assert.ok(cut.buffer.length > 4e6)
  const alice = await demo.open('alice')
  await createGroup(alice, 'Climbing', [])
  await alice.locator('.composer [type=file]').setInputFiles(cut)
  await button(alice, 'Send').click()
  const [download] = await Promise.all([alice.waitForEvent('download'), alice.locator('.sent .file').click()])
  const { streams } = await examine(await readFile(await download.path()))
  assert.ok(Number(streams.find(({ width }) => width)?.nb_frames) >= 85)
})
