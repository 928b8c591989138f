// The directory of a device. The process works inside it, because the path of a socket must be short.
import { mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'

// The directory may have other files, which `catbird logout` must not erase.
export const SOCKET = 'catbird.socket'
export const STORE = 'catbird-store'
export const SETTINGS = 'catbird-login.json'
export const HOOKS = 'catbird-hooks'
export const SPOOL = 'catbird-spool'

/** The settings that `catbird login` stores. They include no password or token: the device signs in with its key. */
export interface Settings {
  did: string
  service: string
  serviceDid?: string
  handleResolver: string
  plcDirectory?: string
  allowPrivate?: boolean
}

/** Changes to the device's directory. All files that the process creates from now on are private to its user. */
export function enterHome(given?: string): void {
  const home = given || join(process.env.XDG_DATA_HOME || join(homedir(), '.local/share'), 'catbird')
  process.umask(0o077)
  mkdirSync(home, { recursive: true })
  const { uid, mode } = statSync(home)
  if (uid !== process.getuid?.() || mode & 0o002)
    throw new Error(`other users can change ${home}: choose a directory of your own with --home`)
  process.chdir(home)
}

export function readIfPresent(name: string): string | undefined {
  return statSync(name, { throwIfNoEntry: false }) && readFileSync(name, 'utf8')
}

export function replaceFile(name: string, text: string): void {
  const draft = `${name}.${String(process.pid)}`
  writeFileSync(draft, text, { flush: true })
  renameSync(draft, name)
}

export function readSettings(): Settings {
  const text = readIfPresent(SETTINGS)
  if (!text) throw new Error(`nobody is signed in in ${process.cwd()}: run catbird login`)
  return JSON.parse(text) as Settings
}
