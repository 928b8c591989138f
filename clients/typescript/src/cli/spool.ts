// Commands pass files to each other on the disk, so that only the process that encrypts one has it in memory.
import { createWriteStream, mkdirSync, openAsBlob, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { SPOOL } from './home.js'

/** It ends an endless input. The server's own limit is usually lower. */
const MAX_FILE_MIB = 256

type Chunks = AsyncIterable<Uint8Array> | Uint8Array[]

let count = 0

/** Temporary files in the device's directory. */
export class Spool {
  readonly #paths: string[] = []

  /** Returns the path of a new, empty file. */
  create(): string {
    if (count === 0) removeOrphans()
    const path = `${SPOOL}/${String(process.pid)}-${String(count++)}`
    this.#paths.push(path)
    writeFileSync(path, '')
    return path
  }

  /** Copies a stream to a new file, and returns its path. */
  async add(stream: Chunks): Promise<string> {
    const path = this.create()
    await pipeline(limited(stream), createWriteStream(path))
    return path
  }

  [Symbol.dispose](): void {
    for (const path of this.#paths) rmSync(path, { force: true })
  }
}

/** Returns a file as a Blob. Node's own arrayBuffer() would need twice the file's size in memory. */
export async function blobOf(path: string): Promise<Blob> {
  async function arrayBuffer(): Promise<ArrayBuffer> {
    const bytes = await readFile(path)
    return (bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes)).buffer
  }
  return Object.assign(await openAsBlob(path), { arrayBuffer })
}

async function* limited(stream: Chunks): AsyncGenerator<Uint8Array> {
  let size = 0
  for await (const chunk of stream) {
    if ((size += chunk.length) > MAX_FILE_MIB << 20)
      throw Object.assign(new Error(`a file can have at most ${String(MAX_FILE_MIB)} MiB`), { code: 'UploadTooLarge' })
    yield chunk
  }
}

/** Removes the files of commands that were killed. */
function removeOrphans(): void {
  mkdirSync(SPOOL, { recursive: true })
  for (const name of readdirSync(SPOOL)) {
    try {
      process.kill(Number.parseInt(name), 0)
    } catch {
      rmSync(`${SPOOL}/${name}`, { force: true })
    }
  }
}
