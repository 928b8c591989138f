// The command `catbird send`.
import { isUtf8 } from 'node:buffer'
import { createReadStream, existsSync, fstatSync, statSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { REFUSED_FOR_NOW } from './codes.js'
import type { Connection } from './connection.js'
import type { Progress } from './operations.js'
import type { Post } from './posting.js'
import type { Spool } from './spool.js'
import { oneLine, plainText, warn, withoutOverwritten } from './terminal.js'

/** Longer texts are hard to read in a chat, and slow down every device that shows them. */
const MAX_TEXT_BYTES = 1024 * 1024
/** An input over MAX_TEXT_BYTES is sent as a file, and the message's text shows this many of its last bytes. */
const END_BYTES = 2000

/**
 * Reads the text and the files of a message. The standard input is read if the last word is `-`. It is also read if
 * there are no words, unless the input is a terminal and files are attached. Paths start at `directory`.
 */
export async function readInput(
  spool: Spool,
  words: string[],
  paths: string[],
  directory: string,
): Promise<Pick<Post, 'text' | 'files'>> {
  // A shell expands `--file *.log` to one file and several words.
  const stray = process.argv.find(
    (word, i, all) => paths.includes(all[i - 1] ?? '') && words.includes(word) && existsSync(resolve(directory, word)),
  )
  if (stray) throw new Error(`${stray} is a file: write --file before it to attach it, or -- to send its name`)
  // Node has already replaced the bytes.
  if (words.join().includes('\ufffd'))
    throw new Error('the text is not UTF-8: pipe it to catbird send, which attaches it')
  const files: Post['files'] = []
  let text = words.join(' ')
  if (words.at(-1) === '-' || (words.length === 0 && !(process.stdin.isTTY && paths.length > 0))) {
    if (process.stdin.isTTY) process.stderr.write('Type the message, and end it with Ctrl-D.\n')
    const path = await spool.add(process.stdin)
    const { size } = statSync(path)
    const isLong = size > MAX_TEXT_BYTES
    const end = await buffer(createReadStream(path, { start: isLong ? size - END_BYTES : 0 }))
    const shown = isLong ? Buffer.concat([Buffer.from('…\n'), end.subarray(startOfLine(end))]) : end
    // ASCII in UTF-16 is valid UTF-8, with a zero after each letter.
    const isText = isUtf8(shown) && !shown.includes(0)
    if (isLong || !isText) files.push({ path })
    if (!isText) warn('the input is not text in UTF-8, so it is sent as a file')
    text = `${words.slice(0, -1).join(' ')}\n${isText ? withoutOverwritten(new TextDecoder().decode(shown)) : ''}`
  } else if (fstatSync(0).isFIFO()) warn('the input is not sent. To send it too, end the text with -')
  // The files come second, because the program that writes the text may create them.
  for (const path of paths) {
    const copy = await spool.add(createReadStream(resolve(directory, path))).catch((error: unknown) => {
      throw new Error(`cannot read ${path}`, { cause: error })
    })
    files.push({ name: basename(path), path: copy })
  }
  text = plainText(text)
  if (!text && files.length === 0) throw new Error('there is nothing to send: the text is empty')
  return { text, files }
}

/** Returns where the first whole line starts, or else the first whole character. */
const startOfLine = (bytes: Buffer) =>
  bytes.subarray(0, -1).indexOf('\n') + 1 || bytes.findIndex(byte => byte >> 6 !== 2)

export async function send(connection: Connection, post: Omit<Post, 'id'>, timeoutMs: number): Promise<void> {
  // The id need not be secret, and loading node:crypto would slow down the command.
  const id = `${String(Date.now())}-${String(process.pid)}-${String(Math.random())}`
  const state = { stored: false }
  const showUpload = uploadMeter()
  function onProgress({ stored, upload }: Progress): void {
    state.stored ||= stored === true
    if (upload) showUpload(upload)
  }
  await connection.call('send', [{ ...post, id }], { timeoutMs, onProgress }).catch((error: unknown) => {
    const { code = '', message } = error as Error & { code?: string }
    if (!state.stored) throw new Error(`nothing was sent: ${message}`, { cause: error })
    if (!['TimedOut', 'ConvoReplaced', 'StoreFailed', ...REFUSED_FOR_NOW].includes(code)) throw error
    throw new Error(
      `the server does not have the message yet (${message}). It stays in the outbox, for catbird serve or the next send to this chat`,
    )
  })
}

/** Returns a function that shows the progress of the uploads that take more than a second. */
function uploadMeter(): (upload: NonNullable<Progress['upload']>) => void {
  const { stderr } = process
  let dueAt: number | undefined
  let isShown = false
  return ({ name, done, total }) => {
    const isDone = done === total
    dueAt ??= performance.now() + 1000
    if (isDone ? isShown : performance.now() >= dueAt) {
      const line = `${oneLine(name)}: ${String(Math.floor((100 * done) / total))}%`
      stderr.write(stderr.isTTY ? `\r${line}${isDone ? '\n' : ''}` : `${line}\n`)
      dueAt = performance.now() + (stderr.isTTY ? 200 : 5000)
      isShown = !isDone
    }
    if (isDone) dueAt = undefined
  }
}
