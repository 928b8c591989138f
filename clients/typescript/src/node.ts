import { closeSync, fsync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { mkdir, readdir, rm } from 'node:fs/promises'
import { join, sep } from 'node:path'
import { promisify } from 'node:util'
import { withSteps } from './store/journal.js'
import { errno, lock } from './store/lockfile.js'
import { move } from './store/move.js'
import type { OpenStore, Store, Write } from './store/store.js'

export { nodeSqlite } from './store/nodesqlite.js'

const MAX_OPEN_FILES = 16
const sync = promisify(fsync)

/**
 * Makes a directory durable, or a file after writing `value` to it. Only the wait for the disk is asynchronous, because
 * each other step takes less time than a trip to the thread pool.
 */
async function flush(name: string, value?: Uint8Array): Promise<void> {
  const file = openSync(name, value ? 'w' : 'r', 0o600)
  try {
    if (value) writeFileSync(file, value)
    await sync(file)
  } finally {
    closeSync(file)
  }
}

/** Returns a store with one file for each value. Do not share the directory between hosts or running containers. */
export function fileStore(directory: string): Store {
  const prefix = join(directory, sep)
  const path = (key: string) => `${prefix}${encodeURIComponent(key)}.bin`
  async function get(key: string) {
    try {
      // Values are small, so that the four trips of readFile() to the thread pool would cost far more than the read.
      return new Uint8Array(readFileSync(path(key)))
    } catch (error) {
      if (errno(error) !== 'ENOENT') throw error
      return undefined
    }
  }
  /** Waiting for the disk takes most of the time, so the new files are written side by side, before the first step. */
  async function inSteps(steps: Write[][]): Promise<void> {
    const files = steps.flat().flatMap(([key, value]) => (value ? [{ name: `${path(key)}.new`, value }] : []))
    for (let i = 0; i < files.length; i += MAX_OPEN_FILES) {
      const batch = files.slice(i, i + MAX_OPEN_FILES)
      const written = batch.map(({ name, value }) => flush(name, value))
      await Promise.all(written).catch(async (error: unknown) => {
        await Promise.allSettled(written)
        for (const { name } of files) await rm(name, { force: true }) // On a full disk, they take the last space.
        throw error
      })
    }
    for (const step of steps) {
      for (const [key, value] of step)
        if (value) renameSync(`${path(key)}.new`, path(key))
        else rmSync(path(key), { force: true })
      if (process.platform !== 'win32') await flush(directory) // Windows cannot sync a directory.
    }
  }
  return {
    openReadOnly: async () => ({ get, close: async () => {} }),
    async wipe() {
      await mkdir(directory, { recursive: true, mode: 0o700 })
      const lockFile = await lock(directory)
      try {
        for (const name of await readdir(directory)) if (/\.bin(\.new)?$/.test(name)) await rm(join(directory, name))
      } finally {
        await rm(lockFile, { force: true })
      }
    },
    async open() {
      await mkdir(directory, { recursive: true, mode: 0o700 })
      const lockFile = await lock(directory)
      try {
        for (const name of await readdir(directory)) if (name.endsWith('.bin.new')) await rm(join(directory, name))
      } catch (error) {
        await rm(lockFile, { force: true })
        throw error
      }
      const opened: OpenStore = {
        get,
        set: (key, value) => inSteps([[[key, value]]]),
        delete: key => rm(path(key), { force: true }),
        close: () => rm(lockFile, { force: true }),
      }
      return withSteps(opened, inSteps)
    },
  }
}

/**
 * Moves the device of a fileStore into the empty store `to`, which needs wipe(), and reports whether there was one.
 * Call it before each open(): it finishes a move that was interrupted, and otherwise does nothing.
 */
export function moveFileStore(directory: string, to: Store): Promise<boolean> {
  return move(directory, fileStore(directory), to)
}
