import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, resolve } from 'node:path'

function findRoot(directory: string): string {
  if (existsSync(join(directory, 'cmd/catbird-server'))) return directory
  if (dirname(directory) === directory) throw new Error('run the test network inside the repository')
  return findRoot(dirname(directory))
}

/** The root of the repository. Tests are bundled, so the location of this file is not known at run time. */
export const root = findRoot(process.cwd())
export const sources = join(root, 'clients/typescript/test/pds')
export const installation = resolve(process.env.PDS_INSTALL || join(root, '.tools/pds'))

/** Installs the packages of packages/package.json, unless they are up to date. */
export function install(): void {
  const env = { ...process.env, PDS_INSTALL: installation }
  execFileSync('sh', [join(sources, 'install.sh')], { env, stdio: ['ignore', 'inherit', 'inherit'] })
}

/** Loads an installed package. The caller declares its type, because the client is type-checked without it. */
export const load = <T>(name: string) => createRequire(join(installation, 'package.json'))(name) as T
