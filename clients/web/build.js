// Builds the app into dist/ and its demo into build/demo/. With --tests, it also builds build/test/.
import { readFile, rm, writeFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { build } from 'esbuild'

const CLIENT = resolve('../typescript')
const { exports } = JSON.parse(await readFile(`${CLIENT}/package.json`, 'utf8'))

/** Resolves @catbird/client to the built package, and only through its public entry points. */
const client = external => ({
  name: 'catbird-client',
  setup(bundler) {
    bundler.onResolve({ filter: /^@catbird\/client/ }, ({ path }) => ({
      path: resolve(CLIENT, exports[path.replace('@catbird/client', '.')].default),
      external,
    }))
  },
})

const common = {
  bundle: true,
  format: 'esm',
  target: 'es2022',
  tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'preact' } },
}

async function buildPage(main, outdir, connectSources) {
  await rm(outdir, { recursive: true, force: true })
  await build({
    ...common,
    entryPoints: { main, icon: 'public/icon.svg' },
    loader: { '.svg': 'copy' },
    outdir,
    minify: true,
    plugins: [client(false)],
  })
  const page = await readFile('public/index.html', 'utf8')
  await writeFile(`${outdir}/index.html`, page.replace('CONNECT_SOURCES', connectSources))
}

await buildPage('demo/main.tsx', 'build/demo', "'self'")
if (process.argv.includes('--tests')) {
  await rm('build/test', { recursive: true, force: true })
  await build({
    ...common,
    entryPoints: ['test/*.test.ts'],
    outdir: 'build/test',
    platform: 'node',
    packages: 'external',
    sourcemap: true,
    plugins: [client(true)],
  })
}
