// tier: more
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { test } from 'node:test'
import ts from '@typescript/typescript6'

const OUT = 'build/types'

test('the types of the package compile without the DOM library', () => {
  const { compilerOptions } = JSON.parse(readFileSync('tsconfig.json', 'utf8'))
  const { options } = ts.convertCompilerOptionsFromJson(compilerOptions, resolve('.'))
  const { exports } = JSON.parse(readFileSync('package.json', 'utf8')) as { exports: Record<string, { types: string }> }
  const names = Object.values(exports).map(({ types }) => types.replace(/^\.\/dist\/types\/(.*)\.d\.ts$/, '$1'))
  ts.createProgram(
    names.map(name => `${name}.ts`),
    { ...options, noCheck: true, outDir: OUT },
  ).emit()

  const app = { strict: true, noEmit: true, module: ts.ModuleKind.NodeNext, lib: ['lib.es2022.d.ts'], types: ['node'] }
  const program = ts.createProgram(
    names.map(name => `${OUT}/${name}.d.ts`),
    app,
  )
  const files = program.getSourceFiles()
  assert.ok(!files.some(file => file.fileName.includes('lib.dom')))
  const own = files.filter(file => !file.fileName.includes('node_modules'))
  assert.ok(own.length > names.length)
  const problems = own.flatMap(file => program.getSemanticDiagnostics(file))
  assert.deepEqual(
    problems.map(p => `${p.file?.fileName}: ${ts.flattenDiagnosticMessageText(p.messageText, ' ')}`),
    [],
  )
})
