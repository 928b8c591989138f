// Builds the app in a directory that install.sh has prepared.
import { execFile } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { build } from 'esbuild'

export const run = promisify(execFile)

export async function compile(name: string, format: 'esm' | 'iife'): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [`test/phones/${name}.ts`],
    bundle: true,
    format,
    target: 'es2022',
    packages: 'external',
    tsconfigRaw: {},
    write: false,
  })
  return outputFiles[0]!.text
}

/** Fills the folder app/ with the app and the packed client, and returns its path. */
export async function installApp(project: string): Promise<string> {
  const app = resolve(project, 'app')
  rmSync(app, { recursive: true, force: true })
  mkdirSync(app)
  writeFileSync(`${app}/package.json`, '{ "private": true, "type": "module" }')
  writeFileSync(`${app}/app.js`, await compile('app', 'esm'))
  const { stdout } = await run('npm', ['pack', '--silent', '--ignore-scripts', '--pack-destination', app])
  const install = ['install', '--prefix', app, '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund']
  await run('npm', [...install, `${app}/${stdout.trim()}`], { cwd: app })
  return app
}
