// Bundles the app with Metro, once with Expo's default settings and once with React Native's.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import type { Runtime } from './host.js'
import { compile, installApp, run } from './project.js'

export const project = resolve('../../.tools/phones')
const system = process.platform === 'darwin' ? 'osx-bin' : 'linux64-bin'
// Metro keeps its cache in TMPDIR.
const env = { ...process.env, TMPDIR: `${project}/tmp`, EXPO_OFFLINE: '1', EXPO_NO_TELEMETRY: '1' }

export const node = (...args: string[]) => run(process.execPath, args, { cwd: project, env })

const BUNDLERS = {
  // What Gradle runs for a release.
  expo: (entry: string, output: string) =>
    node(
      ...['node_modules/expo/bin/cli', 'export:embed', '--platform', 'android', '--dev', 'false', '--minify', 'false'],
      ...['--entry-file', entry, '--bundle-output', output],
    ),
  'react-native': (entry: string, output: string) =>
    node(
      ...['node_modules/metro/src/cli.js', 'build', entry, '--config', 'app/metro.config.cjs', '--platform', 'android'],
      ...['--no-dev', '--no-minify', '--out', output],
    ),
}

/** Hermes 0.12 has neither classes nor block scopes, which both presets leave to today's engine. */
function forOldHermes(code: string): string {
  const swc = createRequire(`${project}/`)('@swc/core') as {
    transformSync(code: string, options: object): { code: string }
  }
  const exclude = [
    'transform-regenerator',
    'transform-unicode-regex',
    'transform-dotall-regex',
    'transform-typeof-symbol',
  ]
  return swc.transformSync(code, { isModule: false, env: { targets: 'ie 11', exclude } }).code
}

export async function prepareProject(): Promise<string> {
  const app = await installApp(project)
  mkdirSync(env.TMPDIR, { recursive: true })
  writeFileSync(
    `${app}/metro.config.cjs`,
    `module.exports = require('@react-native/metro-config').getDefaultConfig(process.cwd())`,
  )
  return app
}

/** Bundles a file of app/, checks that today's Hermes compiles the bundle, and returns the bundle's path. */
export async function build(framework: keyof typeof BUNDLERS, file: string): Promise<string> {
  const [entry, output] = [`app/${framework}.js`, `${env.TMPDIR}/${framework}.js`]
  writeFileSync(`${project}/${entry}`, `import '${framework}'\nimport './${file}'\n`)
  await BUNDLERS[framework](entry, output)
  const compiler = `${project}/node_modules/hermes-compiler/hermesc/${system}/hermesc`
  await run(compiler, ['-w', '-emit-binary', '-out', `${output}.hbc`, output])
  return output
}

/** Builds the app, and returns how to run it in Hermes 0.12. */
export async function bundle(framework: keyof typeof BUNDLERS): Promise<Runtime> {
  const output = await build(framework, 'app.js')
  return {
    command: [`${project}/node_modules/hermes-engine-cli/${system}/hermes`, '-w', '-Xmicrotask-queue', '-prompt='],
    scripts: [await compile('native', 'iife'), readFileSync(output, 'utf8')].map(forOldHermes),
  }
}
