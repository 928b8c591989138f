// Compares docs/typescript.md and the engine's README with what the package exports.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import ts from '@typescript/typescript6'

const ENTRY_POINTS = ['src/index.ts', 'src/node.ts', 'src/push.ts', 'src/archive.ts', 'src/backup.ts', 'src/atproto.ts']

/** Returns the string literals in a type, such as the members of a union of error codes. */
function literalsOf(type: ts.Type): string[] {
  if (type.isUnion()) return type.types.flatMap(literalsOf)
  return type.isStringLiteral() ? [type.value] : []
}

function isPublic(member: ts.Symbol): boolean {
  const declaration = member.declarations?.[0]
  if (!declaration || member.name.startsWith('#')) return false
  return !member.getJsDocTags().some(tag => tag.name === 'internal')
}

/** Returns the members of an export, and the string literals that it or they can be. */
function namesIn(checker: ts.TypeChecker, symbol: ts.Symbol): string[] {
  if (!(symbol.flags & ts.SymbolFlags.Type)) return []
  const type = checker.getDeclaredTypeOfSymbol(symbol)
  const types = type.isUnion() ? type.types.filter(t => !t.isClassOrInterface()) : [type] // An interface has its own section.
  if (symbol.flags & ts.SymbolFlags.Class) types.push(checker.getTypeOfSymbol(symbol)) // static members
  const members = types.flatMap(t => t.getProperties()).filter(isPublic)
  // A named type has its own section.
  const unnamed = members.map(member => checker.getTypeOfSymbol(member)).filter(t => !t.aliasSymbol)
  return [...members.map(member => member.name), ...[type, ...unnamed].flatMap(literalsOf)]
}

function readExports(): Map<string, string[]> {
  // Without libraries and dependencies, this takes a fraction of the time of a build.
  const files = readdirSync('src', { recursive: true, encoding: 'utf8' }).flatMap(name =>
    name.endsWith('.ts') ? [`src/${name}`] : [],
  )
  // With `strict`, the type of an optional member would lose its name.
  const options = { module: ts.ModuleKind.NodeNext, noLib: true, noResolve: true, types: [], strict: false }
  const program = ts.createProgram(files, options)
  const checker = program.getTypeChecker()
  const exports = new Map<string, string[]>()
  for (const path of ENTRY_POINTS) {
    const file = program.getSourceFile(path)
    const module = file && checker.getSymbolAtLocation(file)
    assert.ok(module, `${path} is not a module`)
    for (const symbol of checker.getExportsOfModule(module)) {
      const target = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
      exports.set(symbol.name, namesIn(checker, target))
    }
  }
  return exports
}

/** Returns the first name of each piece of inline code. */
const codeIn = (text: string) => Array.from(text.matchAll(/`([^`\n]+)`/g), ([, code = '']) => code.split(/[?(]/)[0])

test('the reference has a section for every export, which names all its members', () => {
  const sections = ['../../docs/typescript.md', 'src/mls/README.md']
    .map(path => readFileSync(path, 'utf8'))
    .join('\n')
    .split(/^#{1,3} /m)
    .map(text => ({ heading: codeIn(text.slice(0, text.indexOf('\n'))), names: codeIn(text) }))
  const exports = readExports()
  assert.ok(exports.get('Catbird')?.includes('open') && exports.get('ClientErrorCode')?.includes('Closed'))

  assert.deepEqual(sections.flatMap(section => section.heading).sort(), [...exports.keys()].sort())
  const missing = [...exports].flatMap(([name, members]) => {
    const documented = sections.find(section => section.heading.includes(name))?.names ?? []
    return members.filter(member => !documented.includes(member)).map(member => `${name}: ${member}`)
  })
  assert.deepEqual(missing, [])
})
