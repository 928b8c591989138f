import { mkdir, open, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { randomId } from './bytes.js'
import { CatbirdError } from './errors.js'
import type { Store } from './store.js'

/** Returns a store with one file for each value. Do not share the directory between hosts or running containers. */
export function fileStore(directory: string): Store {
  const path = (key: string) => join(directory, `${encodeURIComponent(key)}.bin`)
  return {
    async open() {
      await mkdir(directory, { recursive: true, mode: 0o700 })
      const lockFile = await lock(directory)
      return {
        async get(key) {
          try {
            return new Uint8Array(await readFile(path(key)))
          } catch (error) {
            if (errno(error) !== 'ENOENT') throw error
            return undefined
          }
        },
        async set(key, value) {
          await writeFile(`${path(key)}.new`, value, { mode: 0o600, flush: true })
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

// Each process creates its own lock file before it looks for others. Two processes that start
// together may both fail, but cannot both succeed, even while they clean up after a crash.
async function lock(directory: string): Promise<string> {
  const own = join(directory, `${process.pid}_${performance.timeOrigin}_${randomId()}.lock`)
  await writeFile(own, '')
  for (const name of await readdir(directory)) {
    const [, pid, started] = /^(\d+)_([\d.]+)_\w+\.lock$/.exec(name) ?? []
    const file = join(directory, name)
    if (!pid || file === own) continue
    if (isRunning(Number(pid), Number(started))) {
      await rm(own)
      throw new CatbirdError('StoreLocked', `process ${pid} holds ${file}`)
    }
    await rm(file, { force: true })
  }
  return own
}

function isRunning(pid: number, started: number): boolean {
  if (pid === process.pid) return started === performance.timeOrigin // A restarted container gets the same pid.
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return errno(error) !== 'ESRCH'
  }
}

const errno = (error: unknown) => (error as NodeJS.ErrnoException).code
