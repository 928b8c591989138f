import { readFileSync } from 'node:fs'
import { mkdir, open, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { errno, lock } from './store/lockfile.js'
import { move } from './store/move.js'
import type { Store } from './store/store.js'

export { nodeSqlite } from './store/nodesqlite.js'

/** Returns a store with one file for each value. Do not share the directory between hosts or running containers. */
export function fileStore(directory: string): Store {
  const path = (key: string) => join(directory, `${encodeURIComponent(key)}.bin`)
  async function get(key: string) {
    try {
      // Values are small, so that the four trips of readFile() to the thread pool would cost far more than the read.
      return new Uint8Array(readFileSync(path(key)))
    } catch (error) {
      if (errno(error) !== 'ENOENT') throw error
      return undefined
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
      return {
        get,
        async set(key, value) {
          await writeFile(`${path(key)}.new`, value, { mode: 0o600, flush: true }).catch(async (error: unknown) => {
            await rm(`${path(key)}.new`, { force: true }) // On a full disk, the fragment takes the last space.
            throw error
          })
          await rename(`${path(key)}.new`, path(key))
          if (process.platform === 'win32') return // Windows cannot sync a directory.
          const handle = await open(directory)
          await handle.sync().finally(() => handle.close())
        },
        delete: key => rm(path(key), { force: true }),
        close: () => rm(lockFile, { force: true }),
      }
    },
  }
}

/**
 * Moves the device of a fileStore into the empty store `to`, and reports whether there was one. Call it before each
 * open(): it finishes a move that was interrupted, and otherwise does nothing.
 */
export function moveFileStore(directory: string, to: Store): Promise<boolean> {
  return move(directory, fileStore(directory), to)
}
