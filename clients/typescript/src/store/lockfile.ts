import { execFile } from 'node:child_process'
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { uptime } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { randomId } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'

const TICKS_PER_SECOND = 100
const CLOCK_TOLERANCE_MS = 10_000

export const errno = (error: unknown) => (error as NodeJS.ErrnoException).code

/**
 * Locks a directory, and returns the file whose deletion unlocks it.
 *
 * Each process creates its own lock file before it looks for others. Two processes that start
 * together may both fail, but cannot both succeed, even while they clean up after a crash.
 */
export async function lock(directory: string): Promise<string> {
  const own = join(directory, `${String(process.pid)}_${String(performance.timeOrigin)}_${randomId()}.lock`)
  try {
    await writeFile(own, (await inspect(process.pid)).start ?? '')
    for (const name of await readdir(directory)) {
      const [, pid, started] = /^(\d+)_([\d.]+)_\w+\.lock$/.exec(name) ?? []
      const file = join(directory, name)
      if (!pid || file === own) continue
      const start = await readFile(file, 'utf8').catch(() => '')
      if (await isRunning(Number(pid), Number(started), start))
        throw new CatbirdError('StoreLocked', `process ${pid} holds ${file}`)
      await rm(file, { force: true })
    }
  } catch (error) {
    await rm(own, { force: true })
    throw error
  }
  return own
}

/** After a crash, and especially after a reboot, another process may have the pid of a lock's holder. */
async function isRunning(pid: number, startedAt: number, start: string): Promise<boolean> {
  try {
    process.kill(pid, 0)
  } catch (error) {
    if (errno(error) === 'ESRCH') return false
  }
  const found = await inspect(pid)
  if (found.exited) return false
  if (start && found.start) return start === found.start
  if (pid === process.pid) return startedAt === performance.timeOrigin // A restarted container gets the same pid.
  return found.notBefore < startedAt + CLOCK_TOLERANCE_MS
}

interface ProcessInfo {
  /** Differs between processes that have had the same pid, even if the clock was changed in between. */
  start?: string
  /** The process has not started earlier than this, in milliseconds. */
  notBefore: number
  /** The process has ended, but its parent has not collected it yet. */
  exited?: boolean
}

async function inspect(pid: number): Promise<ProcessInfo> {
  const bootedAt = Date.now() - 1000 * uptime()
  try {
    if (process.platform === 'linux') {
      const boot = await readFile('/proc/sys/kernel/random/boot_id', 'utf8')
      const stat = await readFile(`/proc/${String(pid)}/stat`, 'utf8')
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ') // from the third one on
      const ticks = Number(fields[19])
      const notBefore = bootedAt + (1000 * ticks) / TICKS_PER_SECOND
      return { start: `${boot.trim()} ${String(ticks)}`, notBefore, exited: fields[0] === 'Z' }
    }
    if (process.platform !== 'win32') {
      const options = { env: { ...process.env, LC_ALL: 'C', TZ: 'UTC' }, timeout: 5000 }
      const start = (await promisify(execFile)('ps', ['-o', 'lstart=', '-p', String(pid)], options)).stdout.trim()
      return { start, notBefore: Date.parse(`${start} UTC`) || bootedAt }
    }
  } catch {
    // The system hides the process, so only the time of the boot is known.
  }
  return { notBefore: bootedAt }
}
