// Finds the texts in the source, and checks translations of them. texts.js and the tests use it.
import { readdirSync, readFileSync } from 'node:fs'
import { IntlMessageFormat } from 'intl-messageformat'
import ts from '@typescript/typescript6'

/** The type of `#` in the parser's tree. Plain text has the type 0. */
const POUND = 7

/** Returns all nodes of a source file. */
export function nodesOf(/** @type {string} */ file, source = readFileSync(file, 'utf8')) {
  /** @type {ts.Node[]} */
  const nodes = [ts.createSourceFile(file, source, ts.ScriptTarget.Latest, true)]
  for (const node of nodes) node.forEachChild(child => void nodes.push(child))
  return nodes
}

export const sourceFiles = () =>
  readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter(name => /\.(tsx?|js)$/.test(name))
    .map(name => `src/${name}`)

/** @returns {node is ts.CallExpression} */
export const isTextCall = (/** @type {ts.Node} */ node) =>
  ts.isCallExpression(node) && ['t', 'rich'].includes(node.expression.text)

/** @returns {Set<string>} */
export const sourceTexts = () =>
  new Set(
    sourceFiles().flatMap(file =>
      nodesOf(file)
        .filter(isTextCall)
        .map(call => call.arguments[0].text),
    ),
  )

/** Returns the placeholders and tags that a text shows, and the values by which it chooses a form. */
export function placeholdersOf(/** @type {string} */ text) {
  /** @type {{ shown: Set<string>, choosing: Set<string> }} */
  const found = { shown: new Set(), choosing: new Set() }
  const visit = (elements, counted) => {
    for (const { type, value, options, children, pluralType, style } of elements) {
      if (typeof style === 'object' && style) throw new Error('the app has no skeletons, which start with ::')
      if (options) found.choosing.add(value)
      else if (type) found.shown.add(type === POUND ? counted : children ? `<${value}>` : value)
      for (const option of Object.values(options ?? {})) visit(option.value, pluralType ? value : counted)
      visit(children ?? [], counted)
    }
  }
  visit(new IntlMessageFormat(text, 'en').getAst())
  return found
}

/** Describes each broken translation. A language may do without a plural, but must show the same values. */
export function problemsIn(/** @type {Record<string, string>} */ catalog) {
  const list = names => [...names].sort().join(', ') || 'nothing'
  return Object.entries(catalog).flatMap(([text, translation]) => {
    if (translation === '') return []
    try {
      const [wanted, found] = [text, translation].map(placeholdersOf)
      const unknown = [...found.choosing].filter(name => !wanted.choosing.has(name) && !wanted.shown.has(name))
      if (unknown.length > 0) return [`"${translation}" depends on ${list(unknown)}, which "${text}" lacks`]
      return list(wanted.shown) === list(found.shown)
        ? []
        : [`"${translation}" shows ${list(found.shown)} instead of ${list(wanted.shown)}`]
    } catch (error) {
      return [`"${translation}" is not in ICU's syntax: ${error.message}`]
    }
  })
}
