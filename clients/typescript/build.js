// Builds the package into dist/, and the tests into build/.
import { readdir, readFile, realpath, rm, writeFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { applyPatch, parsePatch } from 'diff'
import { build } from 'esbuild'
import { testFiles } from './tiers.js'

/** Applies patches/ to ts-mls in memory, in the order of their names. Returns the changed files by path. */
async function applyPatches() {
  const files = new Map()
  for (const name of (await readdir('patches')).filter(name => name.endsWith('.patch')).sort()) {
    for (const patch of parsePatch(await readFile(`patches/${name}`, 'utf8'))) {
      if (patch.hunks.length === 0) throw new Error(`patches/${name} changes nothing`)
      const path = await realpath(`node_modules/ts-mls/${patch.newFileName.replace(/^b\//, '')}`)
      const contents = applyPatch(files.get(path) ?? (await readFile(path, 'utf8')), patch)
      if (contents === false) throw new Error(`patches/${name} does not apply to ${path}`)
      files.set(path, contents)
    }
  }
  return files
}

const patched = await applyPatches()
const patchedTsMls = {
  name: 'patched-ts-mls',
  setup(bundler) {
    bundler.onLoad({ filter: /ts-mls/ }, ({ path }) =>
      patched.has(path) ? { contents: patched.get(path) } : undefined,
    )
    // Tests import the patched library as patched-ts-mls, and the original as ts-mls.
    bundler.onResolve({ filter: /^patched-ts-mls\// }, async ({ path }) => ({
      path: await realpath(path.replace('patched-ts-mls', 'node_modules/ts-mls/dist/src')),
    }))
  },
}
const oneCipherSuite = {
  name: 'one-cipher-suite',
  setup(bundler) {
    // Leave out the libraries that only other cipher suites need.
    bundler.onResolve({ filter: /^@(noble|hpke)\// }, ({ path, kind }) => {
      if (kind === 'dynamic-import') return { path: 'cipher-suites', namespace: 'omitted' }
      return { path, external: true, sideEffects: false }
    })
    bundler.onLoad({ filter: /default[\\/]makeDhKem\.js$/ }, () => ({
      contents: `import { DhkemX25519HkdfSha256 } from '@hpke/core'
        export async function makeDhKem(name) {
          if (name !== 'DHKEM-X25519-HKDF-SHA256') throw new Error('unsupported cipher suite')
          return new DhkemX25519HkdfSha256()
        }`,
    }))
    bundler.onLoad({ filter: /./, namespace: 'omitted' }, () => ({
      contents: 'throw new Error("unsupported cipher suite")',
    }))
  },
}

const { dependencies } = JSON.parse(await readFile('package.json', 'utf8'))
// Without the paths of tsconfig.json, the tests import the built package, as an app does.
const common = { bundle: true, format: 'esm', target: 'es2022', tsconfigRaw: {} }

for (const directory of ['dist', 'build']) await rm(directory, { recursive: true, force: true })
await build({
  ...common,
  entryPoints: ['src/index.ts', 'src/node.ts', 'src/push.ts', 'src/archive.ts', 'src/backup.ts', 'src/atproto.ts'],
  outdir: 'dist',
  splitting: true,
  external: ['node:*', ...Object.keys(dependencies)],
  plugins: [patchedTsMls, oneCipherSuite],
})
// The command imports the package by its name, as any other program does.
await build({
  ...common,
  entryPoints: { cli: 'src/cli/main.ts', 'cli-keeper': 'src/cli/keeper.ts' },
  outdir: 'dist',
  chunkNames: 'cli-[name]-[hash]',
  splitting: true,
  platform: 'node',
  packages: 'external',
})
await writeFile('dist/LICENSE', await readFile('../../LICENSE'))
await writeFile('dist/LICENSE.ts-mls', await readFile('node_modules/ts-mls/LICENSE'))
const tests = { ...common, platform: 'node', packages: 'external', sourcemap: true }
await build({
  ...tests,
  entryPoints: ['test/*-child.ts', 'test/**/main.ts', 'test/bench.ts', 'test/stores/record-timelines.js'],
  outdir: 'build/test',
  plugins: [patchedTsMls],
})

// The test files of one program share a process and a cluster. Arguments select files for build/test/all.js.
const programs = {}
const add = (program, path) => (programs[program] ??= []).push(`import ${JSON.stringify(resolve(path))}`)
for (const path of process.argv.slice(2)) add('test/all', path)
// The slower tests mostly wait, so they form several programs, of which two run at a time.
const shardOf = path => `rest-${path.length % 4}`
for (const { path, tier, group } of programs['test/all'] ? [] : await testFiles()) {
  add(tier === 'long' ? `test/${group}` : tier === 'more' ? `more/${group ?? shardOf(path)}` : 'test/core', path)
  // The long tests mostly wait. Each file becomes a program with its own cluster, so that several can run at once.
  if (process.env.LONG && tier !== 'long')
    add(`long/${group ?? path.slice('test/'.length, -'.ts'.length).replaceAll('/', '-')}`, path)
}
const programSources = {
  name: 'programs',
  setup(bundler) {
    bundler.onResolve({ filter: /^program:/ }, ({ path }) => ({ path: path.split(':')[1], namespace: 'program' }))
    bundler.onLoad({ filter: /./, namespace: 'program' }, ({ path }) => ({
      contents: programs[path].join('\n'),
      resolveDir: '.',
    }))
  },
}
await build({
  ...tests,
  entryPoints: Object.keys(programs).map(out => ({ in: `program:${out}`, out })),
  outdir: 'build',
  plugins: [programSources, patchedTsMls],
})
