// Runs the examples of the manual as they are printed.
import { readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'

/** Returns the TypeScript examples of a page, or only those under a second-level heading. */
export function examplesIn(page: string, heading?: string): string[] {
  const text = readFileSync(page, 'utf8')
  const part = heading ? (text.split(/^## /m).find(section => section.startsWith(`${heading}\n`)) ?? '') : text
  const examples = Array.from(part.matchAll(/```ts\n(.*?)```/gs), ([, code = '']) => code)
  if (examples.length === 0) throw new Error(`${page} has no example${heading ? ` under "${heading}"` : ''}`)
  return examples
}

/**
 * Runs code with `names` in scope. It imports from `modules`, or else the real module. Resolves to the value of the
 * expression `result`, which can use the code's variables.
 */
export async function runExample(
  code: string,
  names: object,
  modules: Record<string, object> = {},
  result = 'undefined',
): Promise<unknown> {
  const body = stripTypeScriptTypes(code).replace(/^import (.*) from ('.*?').*$/gm, 'const $1 = await load($2)')
  const scope = { ...names, load: (name: string) => modules[name] ?? import(name) }
  return new Function(...Object.keys(scope), `return (async () => {${body}\nreturn ${result} })()`)(
    ...Object.values(scope),
  )
}
