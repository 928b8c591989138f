// tier: long, slow
// Pictures, videos and sounds, from the composer to the other side.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import type { Locator, Page } from 'playwright-core'
import { box, button, choose, createGroup, dialog, log, message, say, show } from './chat-support.js'
import { animations, HEIC, photo, screenshot, SECRET, sound, video, type Sample } from './samples.js'
import { Demo, screenshots } from './support.js'

/** Downloads and decodes the files of a message. `corners` has the colors at the top left and the top right. */
function inspect(page: Page, id: string, text: string) {
  return page.evaluate(
    async ({ id, text, secret }) => {
      const chat = me.conversation(id)
      const { files } = (await chat.search(text).next()).value!
      const describe = async ({ type, data }: { type: string; data: Uint8Array }) => {
        const decoder = new ImageDecoder({ type, data })
        const { image } = await decoder.decode()
        const [width, height] = [image.displayWidth, image.displayHeight]
        const context = new OffscreenCanvas(20, 20).getContext('2d')!
        context.drawImage(image, 0, 0, 20, 20)
        image.close()
        const corners = [0, 19].map(x => {
          const [red = 0, , blue = 0, alpha] = context.getImageData(x, 0, 1, 1).data
          return alpha === 0 ? 'clear' : red > blue ? 'red' : 'blue'
        })
        const leaks = [secret, 'Exif', 'XMP'].filter(mark => new TextDecoder('latin1').decode(data).includes(mark))
        const { frameCount: frames, repetitionCount } = decoder.tracks.selectedTrack!
        return { width, height, corners, leaks, frames, loops: repetitionCount === Infinity, bytes: data.length }
      }
      return Promise.all(
        files.map(async file => ({
          name: file.name,
          stated: [file.width, file.height],
          full: await describe({ ...file, data: new Uint8Array(await (await chat.download(file)).arrayBuffer()) }),
          preview: await describe(file.preview!),
        })),
      )
    },
    { id, text, secret: SECRET },
  )
}

const sizeOf = (element: Locator) => element.evaluate(({ clientWidth, clientHeight }) => [clientWidth, clientHeight])

test('pictures, videos and sounds', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob')])
  const id = await createGroup(alice, 'Climbing', ['bob'])
  await show(bob, id)
  await button(bob, 'Accept').click()
  const attach = (...files: Sample[]) => alice.locator('.composer [type=file]').setInputFiles(files)
  const send = async (text: string, ...files: Sample[]) => {
    if (files.length > 0) await attach(...files)
    await box(alice).fill(text)
    await box(alice).press('Enter')
    await message(bob, text).waitFor()
  }
  const saved = async (trigger: Locator) => {
    const [download] = await Promise.all([bob.waitForEvent('download'), trigger.click()])
    return [download.suggestedFilename(), await readFile(await download.path())] as const
  }
  const rotated = await photo(alice, 4000, 3000, 6)

  await t.test('a rotated photo is shown whole from its preview, and arrives upright, smaller and bare', async () => {
    let release = () => {}
    const released = new Promise<void>(resolve => (release = resolve))
    await bob.context().route('**/blobs/**', route => released.then(() => route.continue()))
    await bob.evaluate(() => {
      const heights = new Set<number>()
      const note = () => document.querySelectorAll('.message:has(.frame)').forEach(row => heights.add(row.clientHeight))
      new MutationObserver(note).observe(document.body, { childList: true, subtree: true })
      document.addEventListener('load', note, true)
      Object.assign(window, { heights })
    })
    await attach(rotated)
    await box(alice).fill('The summit')
    await box(alice).press('Enter')
    await say(alice, 'Written while the photo was prepared')
    const shown = message(bob, 'The summit').getByRole('img', { name: 'Picture' })
    await shown.evaluate((image: HTMLImageElement) => image.decode())
    await message(bob, 'Written while').waitFor()
    assert.match(await log(bob).innerText(), /The summit.*Written while/s)
    assert.deepEqual(await sizeOf(shown), [270, 360])
    assert.equal(await bob.evaluate('heights.size'), 1)
    await screenshots(bob, 'media-photo')

    await button(bob, 'Enlarge Picture').click()
    await dialog(bob, 'Picture').getByText('0 bytes of').waitFor()
    release()
    await bob.waitForFunction(() => document.querySelector<HTMLImageElement>('.enlarged img')?.naturalWidth === 1732)
    await screenshots(bob, 'media-enlarged')
    await button(bob, 'Zoom').click()
    assert.deepEqual(await sizeOf(dialog(bob, 'Picture').getByRole('img')), [1732, 2309])
    const [name, bytes] = await saved(button(bob, 'Download'))
    assert.match(name, /^picture-[\d-]+\.jpg$/)
    assert.ok(!bytes.includes(SECRET))
    await bob.keyboard.press('Escape')

    const [{ stated, full, preview } = assert.fail()] = await inspect(bob, id, 'The summit')
    assert.deepEqual([stated, full.corners, full.leaks], [[1732, 2309], ['blue', 'red'], []])
    assert.deepEqual([preview.width, preview.height, preview.corners, preview.leaks], [480, 640, ['blue', 'red'], []])
    assert.ok(preview.bytes <= 20 << 10)
  })

  await t.test('pasted and dropped screenshots stay sharp and transparent, and a panorama stays long', async () => {
    for (const [sample, how] of [
      [await screenshot(alice, 390, 844), 'paste'],
      [await screenshot(alice, 300, 300, true), 'drop'],
    ] as const) {
      const given = { how, name: sample.name, bytes: [...sample.buffer] }
      await box(alice).evaluate((input, { how, name, bytes }) => {
        const data = new DataTransfer()
        data.items.add(new File([new Uint8Array(bytes)], name, { type: 'image/png' }))
        if (how === 'drop') input.dispatchEvent(new DragEvent(how, { dataTransfer: data, bubbles: true }))
        else input.dispatchEvent(new ClipboardEvent(how, { clipboardData: data, bubbles: true }))
      }, given)
    }
    await send('Three shapes', await photo(alice, 9000, 900))
    const files = await inspect(bob, id, 'Three shapes')
    assert.deepEqual(
      files.map(({ name, full, preview }) => [
        name,
        full.width,
        full.height,
        full.corners,
        preview.corners,
        full.leaks,
      ]),
      [
        ['picture.png', 390, 844, ['red', 'blue'], ['red', 'blue'], []],
        ['picture.png', 300, 300, ['red', 'clear'], ['red', 'clear'], []],
        ['picture.jpg', 6325, 632, ['red', 'blue'], ['red', 'blue'], []],
      ],
    )
    await screenshots(bob, 'media-shapes')
  })

  await t.test('a photo is recognized without a type or an extension', async () => {
    await send('Nameless', { ...(await photo(alice, 400, 300)), name: 'IMG_1', mimeType: 'application/octet-stream' })
    assert.equal(await button(message(bob, 'Nameless'), 'Enlarge Picture').count(), 1)
    assert.deepEqual((await inspect(bob, id, 'Nameless'))[0]?.full.leaks, [])
  })

  await t.test('a forwarded photo loses the metadata that its sender has left in it', async () => {
    const given = { id, bytes: [...(await photo(alice, 400, 300, 6)).buffer] }
    await alice.evaluate(async ({ id, bytes }) => {
      const file = { data: new Uint8Array(bytes), type: 'image/jpeg', name: 'Berlin.jpg', description: 'Our door' }
      await me.conversation(id).post({ text: 'From an old app', files: [file] })
    }, given)
    await choose(bob, 'From an old app', 'Forward')
    await dialog(bob, 'Forward to').getByRole('checkbox', { name: 'Climbing' }).check()
    await button(dialog(bob, 'Forward to'), 'Forward').click()
    await message(alice, 'From an old app').filter({ hasText: 'Forwarded' }).getByAltText('Our door').waitFor()
    const [{ name, stated, full } = assert.fail()] = await inspect(alice, id, 'From an old app')
    assert.deepEqual([name, stated, full.leaks], ['picture.jpg', [300, 400], []])
  })

  await t.test('black lines on a transparent picture are visible in the dark', async () => {
    const lines = await alice.evaluate(() => {
      const canvas = Object.assign(document.createElement('canvas'), { width: 300, height: 100 })
      canvas.getContext('2d')!.fillRect(50, 48, 200, 4)
      return canvas.toDataURL().split(',')[1]!
    })
    await send('A diagram', { name: 'diagram.png', mimeType: 'image/png', buffer: Buffer.from(lines, 'base64') })
    await bob.emulateMedia({ colorScheme: 'dark' })
    const image = message(bob, 'A diagram').getByRole('img', { name: 'Picture' })
    await image.evaluate((image: HTMLImageElement) => image.decode())
    const brightest = await bob.evaluate(
      async bytes => {
        const shot = await createImageBitmap(new Blob([new Uint8Array(bytes)]))
        const context = new OffscreenCanvas(300, 100).getContext('2d')!
        context.drawImage(shot, 0, 0, 300, 100)
        return Math.max(...context.getImageData(150, 40, 1, 20).data.filter((_, i) => i % 4 === 1))
      },
      [...(await image.screenshot())],
    )
    assert.ok(brightest >= 90, `the brightest pixel has ${brightest} of 255`)
    await screenshots(bob, 'media-transparent')
  })

  await t.test('animations keep their frames, and lose their metadata', async () => {
    await send('Moving', ...(await animations(alice)))
    const files = await inspect(bob, id, 'Moving')
    assert.deepEqual(
      files.map(({ name, full, preview }) => [name, full.frames, full.loops, full.leaks, preview.frames]),
      ['gif', 'apng', 'webp'].map(format => [`picture.${format}`, 2, true, [], 1]),
    )
  })

  await t.test('a picture that the browser cannot read is sent only as a file, and by choice', async () => {
    const damaged = { ...rotated, name: 'cut.jpg', buffer: rotated.buffer.subarray(0, 200) }
    await attach(HEIC, damaged, rotated)
    await box(alice).fill('Originals')
    await alice.getByText('no metadata').waitFor()
    await box(alice).press('Enter')
    await alice.getByRole('alert').getByText('The app cannot read IMG_1.HEIC').waitFor()
    assert.equal(await alice.getByText('Cannot be read').count(), 2)
    assert.equal(await box(alice).inputValue(), 'Originals')
    await screenshots(alice, 'media-composer')
    await button(alice, 'Remove cut.jpg').click()
    for (const { name } of [HEIC, rotated]) await alice.getByRole('checkbox', { name }).check()
    await send('Originals')
    for (const { name, buffer } of [HEIC, rotated])
      assert.deepEqual(await saved(message(bob, 'Originals').getByRole('button', { name })), [name, buffer])
  })

  await t.test('videos and sounds play', async () => {
    await send('Listen', await video(alice), sound(), { ...sound(), name: 'bad.mp3', buffer: Buffer.from('no sound') })
    const row = message(bob, 'Listen')
    await button(row, 'Play video.webm').locator('img').waitFor()
    const size = await sizeOf(row)
    await screenshots(bob, 'media-players')
    for (const [name, tag] of [
      ['video.webm', 'video'],
      ['voice.wav', 'audio'],
    ] as const) {
      await button(row, `Play ${name}`).click()
      await bob.waitForFunction(tag => (document.querySelector(tag)?.played.length ?? 0) > 0, tag)
    }
    await button(row, 'Play bad.mp3').click()
    await row.getByText('This browser cannot play the file.').waitFor()
    assert.deepEqual(await sizeOf(row), size)
    await screenshots(bob, 'media-playing')
  })

  await t.test('a picture without a preview is shown, and stated dimensions cannot break the page', async () => {
    const given = { id, bytes: [...(await screenshot(alice, 100, 300)).buffer] }
    await alice.evaluate(async ({ id, bytes }) => {
      const file = { data: new Uint8Array(bytes), type: 'image/png', name: 'chart.png' }
      await me.conversation(id).post({ text: 'From a bot', files: [file] })
      await me.conversation(id).post({ text: 'Tall', files: [{ ...file, width: 1, height: 65_535 }] })
      await me.conversation(id).post({ text: 'Wide', files: [{ ...file, width: 65_535, height: 1 }] })
    }, given)
    await message(bob, 'Wide').waitFor()
    for (const [text, ...size] of [
      ['From a bot', 320, 240],
      ['Tall', 64, 360],
      ['Wide', 320, 48],
    ] as const) {
      await message(bob, text).scrollIntoViewIfNeeded()
      const image = message(bob, text).getByRole('img', { name: 'chart.png' })
      assert.deepEqual(await sizeOf(image), size)
      assert.equal(await image.evaluate(element => getComputedStyle(element).objectFit), 'contain')
    }
  })

  await t.test('an enlarged picture closes when its message is deleted', async () => {
    await button(message(bob, 'The summit'), 'Enlarge Picture').click()
    await dialog(bob, 'Picture').waitFor()
    await alice.evaluate(async id => {
      const chat = me.conversation(id)
      await chat.delete((await chat.search('The summit').next()).value!.id)
    }, id)
    await dialog(bob, 'Picture').waitFor({ state: 'detached' })
    assert.equal(await message(bob, 'This message was deleted').locator('img').count(), 0)
  })

  await t.test('a group picture is upright and bare too', async () => {
    await button(alice, 'Details').click()
    await button(alice, 'Edit group').click()
    const form = dialog(alice, 'Edit group')
    await form.locator('[type=file]').setInputFiles(await photo(alice, 400, 300, 6))
    await form.locator('img').waitFor()
    await button(form, 'Save').click()
    const [red = 0, , blue = 0] = await bob.locator('.chat-header img').evaluate(async (image: HTMLImageElement) => {
      await image.decode()
      const context = new OffscreenCanvas(256, 256).getContext('2d')!
      context.drawImage(image, 0, 0)
      return [...context.getImageData(250, 5, 1, 1).data]
    })
    const bytes = await bob.evaluate(id => [...me.conversation(id).info.picture!.data], id)
    assert.deepEqual([red > blue, Buffer.from(bytes).includes(SECRET)], [true, false])
  })
})
