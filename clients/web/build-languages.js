// Makes the files of each language, under the names that src/text/languages.ts expects.
import { readdirSync, readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { emojiFile } from './build-emoji.js'

export const CATALOGS = 'src/text/catalogs'

/** Returns the tag and the catalog of each language. */
export const catalogs = () =>
  readdirSync(CATALOGS)
    .sort()
    .map(name => [basename(name, '.json'), JSON.parse(readFileSync(`${CATALOGS}/${name}`, 'utf8'))])

export async function buildLanguages(outdir) {
  await writeFile(`${outdir}/emoji.json`, emojiFile('en'))
  for (const [tag, catalog] of catalogs()) {
    await writeFile(`${outdir}/texts-${tag}.json`, JSON.stringify(catalog))
    await writeFile(`${outdir}/emoji-${tag}.json`, emojiFile(tag))
  }
}

/** Returns the translations of one file's texts, by language without its region. */
export function translationsFor(file) {
  const source = readFileSync(file, 'utf8')
  const used = catalog => Object.fromEntries(Object.entries(catalog).filter(([text]) => source.includes(`'${text}'`)))
  return Object.fromEntries([['en', {}], ...catalogs().map(([tag, catalog]) => [tag.split('-')[0], used(catalog)])])
}
