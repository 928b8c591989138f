// Checks the structure that README.md describes.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { test } from 'node:test'
import ts from '@typescript/typescript6'
import { nodesOf, sourceFiles } from '../texts-check.js'

const ROOT = ['App.tsx', 'Client.tsx', 'check.js', 'large.css', 'layout.css', 'main.css', 'main.tsx', 'style.css']

/** The folders in the table of the README, lowest first. */
const folders = Array.from(readFileSync('README.md', 'utf8').matchAll(/^\| `(\w+)\/` \|/gm), ([, name]) => name!)

/** Returns the imports of a file that lead to a later folder, to the root, or out of src. */
function upwardImports(file: string, source = readFileSync(file, 'utf8')): string[] {
  const layerOf = (path: string) =>
    [...folders.map(name => `src/${name}/`), 'src/', ''].findIndex(start => path.startsWith(start))
  return ts
    .preProcessFile(source)
    .importedFiles.map(({ fileName }) => fileName)
    .filter(name => name.startsWith('.') && layerOf(posix.join(posix.dirname(file), name)) > layerOf(file))
}

test('src has only its root files and the folders that the README lists', () => {
  assert.deepEqual(readdirSync('src').sort(), [...ROOT, ...folders].sort())
})

test('a folder imports only the folders before it', () => {
  assert.deepEqual(
    sourceFiles().flatMap(file => upwardImports(file).map(name => `${file}: ${name}`)),
    [],
  )

  const example = `
    import { a } from '../text/a.js'
    import type { B } from '../chat/b.js'
    export * from '../App.js'
    const load = () => import('../../demo/c.js')`
  assert.deepEqual(upwardImports('src/ui/example.ts', example), ['../chat/b.js', '../App.js', '../../demo/c.js'])
})

test('text/ needs no page, so that the service worker can use it', () => {
  for (const file of sourceFiles().filter(file => file.startsWith('src/text/')))
    for (const node of nodesOf(file).filter(node => ts.isIdentifier(node) || ts.isStringLiteral(node)))
      assert.doesNotMatch(node.text, /^(document|window|localStorage|preact.*)$/, file)
})

test('main.css lists every style sheet', () => {
  const listed = Array.from(readFileSync('src/main.css', 'utf8').matchAll(/@import '\.\/(.+)'/g), ([, name]) => name)
  const found = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.css'))
  assert.deepEqual(['main.css', ...listed].sort(), found.sort())
})
