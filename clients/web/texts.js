// Compares the catalogs with the texts in the source.
//
//   node texts.js            Counts what each language lacks, and fails if a translation is broken.
//   node texts.js de         Prints the texts that German lacks, as JSON to fill in.
//   node texts.js de FILE    Adds the translations in FILE, drops unused ones, and sorts the catalog.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { CATALOGS, catalogs } from './build-languages.js'
import { problemsIn, sourceTexts } from './texts-check.js'

const [tag, file] = process.argv.slice(2)
const texts = [...sourceTexts().keys()].sort()
const read = path => JSON.parse(readFileSync(path, 'utf8'))
const toJson = entries => `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`

function report(tag, catalog) {
  const problems = problemsIn(catalog)
  const unused = Object.keys(catalog).filter(text => !texts.includes(text))
  console.log(
    `${tag}: ${texts.filter(text => !catalog[text]).length} of ${texts.length} texts missing, ${unused.length} unused`,
  )
  for (const problem of problems) console.error(`  ${problem}`)
  if (problems.length > 0) process.exitCode = 1
  return problems.length === 0
}

if (!tag) for (const [tag, catalog] of catalogs()) report(tag, catalog)
else {
  const path = `${CATALOGS}/${tag}.json`
  const catalog = { ...(existsSync(path) && read(path)), ...(file && read(file)) }
  if (!file) process.stdout.write(toJson(texts.filter(text => !catalog[text]).map(text => [text, ''])))
  else if (report(tag, catalog))
    writeFileSync(path, toJson(texts.filter(text => catalog[text]).map(text => [text, catalog[text]])))
  else console.error('Nothing was saved. Correct these texts, and run this again.')
}
