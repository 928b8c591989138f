// Makes the app's help page from the manual's page for users and the summary of Security.
// It has no script, because the app's origin holds the keys.
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import { lexer, Marked } from 'marked'

const DOCS = '../../docs'

async function readManual() {
  const [usage, security] = await Promise.all(['web', 'security'].map(name => readFile(`${DOCS}/${name}.md`, 'utf8')))
  const summary = lexer(security).find(({ type }) => type === 'list').raw
  return `${usage}\n## Security\n\n${summary}`
    .replaceAll('(web.md#', '(#')
    .replaceAll('(security.md#the-server)', '(#security)')
}

/** Writes the page and its pictures. Returns the files that the app keeps once it has loaded them, which the pictures are too large for. */
export async function buildHelp(outdir) {
  const pictures = []
  const renderer = {
    heading({ depth, text, tokens }) {
      const id = text
        .toLowerCase()
        .replace(/[^\w -]/g, '')
        .replaceAll(' ', '-')
      return `<h${depth} id="${id}">${this.parser.parseInline(tokens)}</h${depth}>\n`
    },
    // The app does not have the other pages of the manual, so links to them become text.
    link({ href, tokens }) {
      return /^(#|https:)/.test(href) ? false : this.parser.parseInline(tokens)
    },
    image({ href }) {
      pictures.push(href)
      return false
    },
  }
  const content = new Marked({ renderer }).parse(await readManual())
  const page = await readFile('public/help.html', 'utf8')
  await writeFile(`${outdir}/help.html`, page.split('CONTENT').join(content))
  await copyFile('public/help.css', `${outdir}/help.css`)
  for (const name of pictures) await copyFile(`${DOCS}/${name}`, `${outdir}/${name}`)
  return ['help.html']
}
