// The command `catbird send`.
import { createReadStream, existsSync, fstatSync } from 'node:fs'
import { basename } from 'node:path'
import type { Connection } from './connection.js'
import type { Progress } from './operations.js'
import { oneLine, plainText, readUpTo, warn } from './terminal.js'

const MIB = 1024 * 1024
/** Longer texts are hard to read in a chat, and slow down every device that shows them. */
const MAX_TEXT_BYTES = MIB
/** An input over MAX_TEXT_BYTES is sent as a file, and the message's text shows this many of its last bytes. */
const END_BYTES = 2000
/** All files of a message are in memory at once. */
const MAX_FILE_BYTES = 256 * MIB

export interface Input {
  text: string
  files: { name: string; base64: string }[]
}

/**
 * Reads the text and the files of a message. The standard input is read if the last word is `-`. It is also read if
 * there are no words, unless the input is a terminal and files are attached.
 */
export async function readInput(words: string[], paths: string[]): Promise<Input> {
  // A shell expands `--file *.log` to one file and several words.
  const stray = process.argv.find(
    (word, i, all) => paths.includes(all[i - 1] ?? '') && words.includes(word) && existsSync(word),
  )
  if (stray) throw new Error(`${stray} is a file: write --file before it to attach it, or -- to send its name`)
  const files = []
  let room = MAX_FILE_BYTES
  let text = words.join(' ')
  if (words.at(-1) === '-' || (words.length === 0 && !(process.stdin.isTTY && paths.length > 0))) {
    if (process.stdin.isTTY) process.stderr.write('Type the message, and end it with Ctrl-D.\n')
    const bytes = await readUpTo(process.stdin, room)
    if (!bytes) throw new Error(`the input has more than ${String(MAX_FILE_BYTES / MIB)} MiB`)
    const isLong = bytes.length > MAX_TEXT_BYTES
    if (isLong) files.push({ name: 'output.txt', base64: bytes.toString('base64') })
    room -= bytes.length
    const input = new TextDecoder().decode(isLong ? bytes.subarray(-END_BYTES) : bytes)
    text = `${words.slice(0, -1).join(' ')}\n${isLong ? input.replace(/^.*\n(?=.)/, '…\n') : input}`
  } else if (fstatSync(0).isFIFO()) warn('the input is not sent. To send it too, end the text with -')
  // The files come second, because the program that writes the text may create them.
  for (const path of paths) {
    const bytes = await readUpTo(createReadStream(path), room).catch((error: unknown) => {
      throw new Error(`cannot read ${path}`, { cause: error })
    })
    if (!bytes) throw new Error(`the files have more than ${String(MAX_FILE_BYTES / MIB)} MiB`)
    room -= bytes.length
    files.push({ name: basename(path), base64: bytes.toString('base64') })
  }
  text = plainText(text)
  if (!text && files.length === 0) throw new Error('there is nothing to send: the text is empty')
  return { text, files }
}

export async function send(
  connection: Connection,
  chat: string,
  { text, files }: Input,
  timeoutMs: number,
): Promise<void> {
  // The id need not be secret, and loading node:crypto would slow down the command.
  const id = `${String(Date.now())}-${String(process.pid)}-${String(Math.random())}`
  const state = { stored: false }
  const showUpload = uploadMeter()
  function onProgress({ stored, upload }: Progress): void {
    state.stored ||= stored === true
    if (upload) showUpload(upload)
  }
  await connection.call('send', [{ chat, id, text }, files], { timeoutMs, onProgress }).catch((error: unknown) => {
    const { code = '', message } = error as Error & { code?: string }
    if (!state.stored) throw new Error(`nothing was sent: ${message}`, { cause: error })
    if (!['TimedOut', 'ConvoReplaced'].includes(code)) throw error
    throw new Error(
      'the server does not have the message yet. It stays in the outbox, for catbird serve or the next send to this chat',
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
