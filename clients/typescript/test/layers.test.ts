// Checks the structure that src/README.md describes.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { test } from 'node:test'
import ts from '@typescript/typescript6'

const ENTRY_POINTS = ['archive.ts', 'atproto.ts', 'backup.ts', 'index.ts', 'node.ts', 'push.ts']

const manual = readFileSync('src/README.md', 'utf8')

/** The folders in the table of the manual, lowest first. */
const folders = Array.from(manual.matchAll(/^\| `(\w+)\/` \|/gm), ([, name]) => name!)

const sources = new Map(
  readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter(name => name.endsWith('.ts'))
    .map(name => [name, readFileSync(`src/${name}`, 'utf8')]),
)

/** Returns the imports of a file that lead to a later folder or to an entry point. Types and re-exports count. */
function upwardImports(file: string, source: string): string[] {
  const layerOf = (path: string) => (path.includes('/') ? folders.indexOf(path.split('/')[0]!) : Infinity)
  return ts
    .preProcessFile(source)
    .importedFiles.map(({ fileName }) => fileName)
    .filter(name => name.startsWith('.') || name.startsWith('@catbird/'))
    .filter(name => !name.startsWith('.') || layerOf(posix.join(posix.dirname(file), name)) > layerOf(file))
}

test('src has only the entry points and the folders that the manual lists', () => {
  assert.deepEqual(readdirSync('src').sort(), ['README.md', ...ENTRY_POINTS, ...folders].sort())
})

test('a folder imports only the folders before it', () => {
  const library = [...sources].filter(([file]) => !file.startsWith('cli/'))
  const found = library.flatMap(([file, source]) => upwardImports(file, source).map(name => `${file}: ${name}`))
  assert.deepEqual(found, [])

  const example = `
    import { a } from '../base/a.js'
    import type { B } from '../device/b.js'
    export * from '../index.js'
    type C = import('../send/c.js').C
    import { D } from '@catbird/client'`
  const expected = ['../device/b.js', '../index.js', '../send/c.js', '@catbird/client']
  assert.deepEqual(upwardImports('state/example.ts', example), expected)
})

test('the command uses only the public API', () => {
  for (const [file, source] of sources)
    if (file.startsWith('cli/')) assert.doesNotMatch(source, /(from |import\()'\.\.\/|\bme\.gateway\b/, file)
})

test('only the folder that owns a group of fields makes patches for it', () => {
  const owners = Array.from(manual.matchAll(/^\| `([A-Z]\w+)` \| `(\w+)\/` \|/gm), ([, group, folder]) => [
    group,
    folder,
  ])
  const users = new Set<string>()
  for (const [file, source] of sources) {
    if (file === 'state/patch.ts') continue
    assert.doesNotMatch(source, /\bas Patch\b/, file)
    for (const [, group] of source.matchAll(/\bpatch([A-Z]\w+)\b(?=[^{}]*\} from '[./\w]*\/patch\.js')/g))
      users.add([group, posix.dirname(file)].join())
  }
  assert.deepEqual([...users].sort(), owners.map(owner => owner.join()).sort())
  assert.equal(owners.length, sources.get('state/patch.ts')!.match(/^export const patch/gm)?.length)
})

test('below the public classes, only state/chain.ts reads the neighbors of a conversation', () => {
  const reads = /\binfo\.(replaces|replacedBy)\b|\.historyOnly\b|\b(replaces|replacedBy)\b[^{}]*\} = [\w.]*\binfo\b/
  const readers = [...sources].filter(([file, source]) => !/^(client|cli)\//.test(file) && reads.test(source))
  assert.deepEqual(
    readers.map(([file]) => file),
    ['state/chain.ts'],
  )
})

test('at most ten files outside migrations/ name a release', () => {
  const release = /\breleases?\b[^.;]{0,20}\b(0\.\d|[\da-f]{7})|\b(of|in|since|before|up to) 0\.\d\b/i
  const naming = [...sources].filter(
    ([file, source]) => !file.startsWith('migrations/') && release.test(source.replace(/\s*\n\s*(\*|\/\/)/g, '')),
  )
  const names = naming.map(([file]) => file)
  assert.ok(names.includes('content/legacy.ts'))
  assert.ok(names.length <= 10, `convert old data in a migration instead of reading it in ${names.join(', ')}`)
})
