// Builds the app into dist/ and its demo into build/demo/. With --tests, it also builds build/test/.
import { createHash } from 'node:crypto'
import { appendFile, copyFile, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { basename, relative, resolve } from 'node:path'
import { build } from 'esbuild'
import { testFiles } from '../typescript/tiers.js'
import { EMOJI_PACKAGE } from './build-emoji.js'
import { buildHelp } from './build-help.js'
import { buildLanguages, translationsFor } from './build-languages.js'

const CLIENT = resolve('../typescript')
const { exports } = JSON.parse(await readFile(`${CLIENT}/package.json`, 'utf8'))
const OAUTH_LIBRARY = './oauthlibrary.js'
const OLDEST = JSON.parse(await readFile('browsers.json', 'utf8'))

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

/** Leaves what the app never runs of its libraries out of the first start. */
const smallerLibraries = {
  name: 'smaller-libraries',
  setup(bundler) {
    const omit = (filter, ...names) =>
      bundler.onLoad({ filter }, () => ({
        contents: names
          .map(name => `export function ${name}() { throw new Error('no ${name} in this build') }`)
          .join(''),
      }))
    // The OAuth library takes two symbols from core-js, which has 4 kB.
    bundler.onLoad({ filter: /core-js.es.symbol.(async-)?dispose\.js$/ }, () => ({
      contents: "for (const name of ['dispose', 'asyncDispose']) Symbol[name] ??= Symbol.for(`Symbol.${name}`)",
    }))
    // In a browser, all its caches are in IndexedDB. It only signs tokens, with keys that it has generated.
    omit(/simple-store-memory.dist.index\.js$/, 'SimpleStoreMemory')
    omit(/jose.dist.browser.jwt.verify\.js$/, 'jwtVerify')
    omit(/jose.dist.browser.key.import\.js$/, 'importJWK', 'importPKCS8', 'importSPKI', 'importX509')
    // No text has a skeleton such as {n, number, ::percent}. texts-check.js refuses one.
    omit(
      /icu-skeleton-parser.index\.js$/,
      'parseDateTimeSkeleton',
      'parseNumberSkeleton',
      'parseNumberSkeletonFromString',
    )
  },
}

const common = {
  bundle: true,
  format: 'esm',
  target: 'es2022',
  tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'preact' } },
}
const forBrowsers = {
  ...common,
  target: ['es2022', ...Object.entries(OLDEST).map(([name, version]) => name + version)],
}

const STATIC = ['icon.svg', 'icon-192.png', 'manifest.json']
const ON_DEMAND = ['icon-512.png', 'icon-maskable.png']
const hashOf = data => createHash('sha256').update(data).digest('base64')

/** Lists the files that the service worker caches. Some hosts rewrite pages and pictures, so only code has a hash. */
async function describeBuild(outdir, onDemand) {
  const hashes = {}
  for (const name of (await readdir(outdir)).sort()) hashes[name] = hashOf(await readFile(`${outdir}/${name}`))
  const files = Object.fromEntries(['./', ...STATIC].map(name => [name, '']))
  for (const name of Object.keys(hashes))
    if (/\.(js|css)$/.test(name) && !onDemand.includes(name)) files[name] = `sha256-${hashes[name]}`
  const catalogs = {}
  for (const name of Object.keys(hashes)) if (name.startsWith('texts-')) catalogs[name] = `sha256-${hashes[name]}`
  return { version: hashOf(JSON.stringify(hashes)), files, catalogs, onDemand }
}

/** Returns the values that files import, by path. */
async function importsOf(files) {
  const found = new Map()
  for (const file of files) {
    for (const [, list, path] of (await readFile(file, 'utf8')).matchAll(/^import \{([^}]+)\} from ["'](.+)["']/gm)) {
      const names = list.split(',').flatMap(name => /^\s*(?!type )(\w+)/.exec(name)?.[1] ?? [])
      found.set(path, new Set([...(found.get(path) ?? []), ...names]))
    }
  }
  return found
}

/** Returns the files of the client that only backups and transfers need. The page loads them on demand. */
async function findLateFiles() {
  async function filesOf(entries) {
    const paths = entries.map(entry => resolve(CLIENT, exports[entry].default))
    const chunks = [...(await importsOf(paths)).keys()].filter(path => path.startsWith('./'))
    return [...paths, ...chunks.map(path => resolve(CLIENT, 'dist', path))]
  }
  const early = await filesOf(['.', './push', './atproto'])
  return (await filesOf(['./archive', './backup'])).filter(path => !early.includes(path))
}

const LATE_FILES = await findLateFiles()
/** The late files take all their other imports from the libraries. */
const isLate = path => path === 'fflate' || LATE_FILES.includes(resolve(CLIENT, 'dist', path))

/** Returns what the app and its demo import from the client. The rest of the client stays out of the first download. */
async function importsOfApp() {
  const files = []
  for (const folder of ['src', 'demo'])
    for (const name of (await readdir(folder, { recursive: true })).sort())
      if (/\.tsx?$/.test(name)) files.push(`${folder}/${name}`)
  return new Map([...(await importsOf(files))].filter(([path]) => path.startsWith('@catbird/client')))
}

/**
 * Builds the packages that the page and the service worker share into one file. Not every browser has modules in
 * service workers, so it is a script that sets a global. The plugin resolves imports of these packages to that global.
 */
async function buildLibraries(names, outdir) {
  const sourceOf = name => (name === OAUTH_LIBRARY ? resolve('src/signin', name) : name)
  const ofApp = await importsOfApp()
  const whole = names.filter(name => !ofApp.has(name))
  const imports = whole.map((name, i) => `import * as library${i} from ${JSON.stringify(sourceOf(name))}`)
  const entries = whole.map((name, i) => `'${name}': library${i}`)
  const partial = [
    ...[...ofApp].filter(([path]) => names.includes(path)),
    ...[...(await importsOf(LATE_FILES))].filter(([path]) => !isLate(path)),
  ]
  for (const [i, [path, used]] of partial.entries()) {
    imports.push(`import * as used${i} from '${path}'`)
    entries.push(`'${path}': { ${[...used].map(name => `${name}: used${i}.${name}`)} }`)
  }
  const { outputFiles, metafile } = await build({
    ...forBrowsers,
    stdin: {
      contents: [...imports, `self.catbirdLibraries = { ${entries} }`].join('\n'),
      resolveDir: `${CLIENT}/dist`,
    },
    // The OAuth library brings two releases of this package. An alias resolves to the one at the top.
    alias: { '@atproto/jwk': '@atproto/jwk' },
    nodePaths: [resolve('node_modules')],
    format: 'iife',
    minify: true,
    metafile: true,
    write: false,
    plugins: [client(false), smallerLibraries],
  })
  const { contents } = outputFiles[0]
  const file = `libraries-${createHash('sha256').update(contents).digest('hex').slice(0, 16)}.js`
  await mkdir(outdir, { recursive: true })
  await writeFile(`${outdir}/${file}`, contents)
  const plugin = {
    name: 'libraries',
    setup(bundler) {
      bundler.onResolve({ filter: /^([@.]|intl-|linkify-)/ }, ({ path, importer }) =>
        names.includes(path) || (LATE_FILES.includes(importer) && !isLate(path))
          ? { path, namespace: 'library' }
          : null,
      )
      bundler.onLoad({ filter: /./, namespace: 'library' }, ({ path }) => ({
        contents: `module.exports = self.catbirdLibraries['${path}']`,
      }))
    },
  }
  return { file, plugin, inputs: Object.keys(metafile.inputs) }
}

/**
 * Makes each part that loads on demand import the whole app. Otherwise, esbuild splits the app into a file for each
 * combination of those parts, and small files compress badly.
 */
const oneSharedFile = {
  name: 'one-shared-file',
  setup(bundler) {
    bundler.onResolve({ filter: /^\./ }, ({ path, kind, resolveDir }) =>
      kind === 'dynamic-import' ? { path: relative('.', resolve(resolveDir, path)), namespace: 'part' } : null,
    )
    bundler.onLoad({ filter: /./, namespace: 'part' }, ({ path }) => ({
      contents: `import './src/Client.js'; export * from './${path}'`,
      resolveDir: resolve('.'),
    }))
  },
}

async function buildPage(main, worker, outdir, connectSources, shared) {
  await rm(outdir, { recursive: true, force: true })
  const libraries = await buildLibraries(shared, outdir)
  const { metafile } = await build({
    ...forBrowsers,
    entryPoints: { main },
    outdir,
    minify: true,
    metafile: true,
    splitting: true,
    banner: { js: `import'./${libraries.file}';` },
    plugins: [libraries.plugin, oneSharedFile, client(false)],
  })
  // Only now are the names of the parts known. src/platform/parts.ts needs them to try again.
  for (const path of Object.keys(metafile.outputs).filter(path => path.endsWith('.js')))
    await writeFile(path, (await readFile(path, 'utf8')).replace(/\bimport\((?="\.\/)/g, 'catbirdImport('))
  const atStart = metafile.outputs[`${outdir}/main.js`].imports
    .filter(({ kind }) => kind === 'import-statement')
    .map(({ path }) => basename(path))
  const onDemand = Object.keys(metafile.outputs)
    .map(path => basename(path))
    .filter(name => !['main.js', 'main.css', ...atStart].includes(name))
  const define = { OLDEST: JSON.stringify(OLDEST), TEXTS: JSON.stringify(translationsFor('src/check.js')) }
  await build({ entryPoints: ['src/check.js'], bundle: true, target: 'es5', define, outdir, minify: true })
  const page = await readFile('public/index.html', 'utf8')
  await writeFile(
    `${outdir}/index.html`,
    page
      .replace('CONNECT_SOURCES', connectSources)
      .replace('LIBRARIES', libraries.file)
      .replace(/.*SHARED_CODE.*\n/, link => atStart.map(name => link.replace('SHARED_CODE', name)).join('')),
  )
  await buildLanguages(outdir)
  for (const name of [...STATIC, ...ON_DEMAND]) await copyFile(`public/${name}`, `${outdir}/${name}`)
  await build({
    ...forBrowsers,
    entryPoints: { sw: worker },
    format: 'iife',
    inject: ['src/worker/libraries.ts'],
    define: {
      BUILD: JSON.stringify(await describeBuild(outdir, [...onDemand, ...(await buildHelp(outdir))])),
      LIBRARIES: JSON.stringify(libraries.file),
    },
    outdir,
    minify: true,
    plugins: [libraries.plugin],
  })
  return [...libraries.inputs, ...Object.keys(metafile.inputs)].filter(file => !file.startsWith('(disabled)'))
}

/** Returns the licenses of Catbird and of the packages that the bundled files belong to. */
async function licensesOf(files) {
  const packages = new Set(files.flatMap(file => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []))
  const texts = [await readFile('../../LICENSE', 'utf8')]
  for (const directory of [...[...packages, '../typescript/node_modules/ts-mls'].sort(), EMOJI_PACKAGE]) {
    const { name, version, license } = JSON.parse(await readFile(`${directory}/package.json`, 'utf8'))
    texts.push(`===== ${name} ${version} (${license}), with its source in the npm package of that name`)
    for (const file of (await readdir(directory)).filter(file => /^licen[cs]e/i.test(file)).sort())
      texts.push(await readFile(`${directory}/${file}`, 'utf8'))
  }
  return texts.join('\n\n')
}

const CHAT = ['@catbird/client', '@catbird/client/push', 'intl-messageformat', 'linkify-it']
const SIGN_IN = ['@catbird/client/atproto', OAUTH_LIBRARY]

// Accounts choose their own servers, so the app must be able to reach any HTTPS host.
const bundled = await buildPage('src/main.tsx', 'src/worker/main.ts', 'dist', "'self' https: wss:", [
  ...CHAT,
  ...SIGN_IN,
])
await writeFile('dist/LICENSES.txt', await licensesOf(bundled))
for (const name of ['config.json', 'oauth-client-metadata.json']) await copyFile(`public/${name}`, `dist/${name}`)
await buildPage('demo/main.tsx', 'demo/worker.ts', 'build/demo', "'self'", CHAT)
if (process.argv.includes('--tests')) {
  await rm('build/test', { recursive: true, force: true })
  const files = await testFiles()
  await build({
    ...common,
    entryPoints: files.map(({ path }) => path),
    outdir: 'build/test',
    platform: 'node',
    packages: 'external',
    sourcemap: true,
    plugins: [client(true)],
  })
  // The scripts in package.json run the files that these lists name.
  for (const { path, tier, group } of files)
    await appendFile(`build/test/${tier === 'long' ? group : 'web'}.list`, `build/${path.replace(/\.tsx?$/, '.js')}\n`)
}
