// Searches the manual in the browser. The library and the text are loaded when the search is first used.
/* global document, window */
const { root } = document.currentScript.dataset
const search = document.querySelector('[role=search]')
const [input, panel, summary, list] = ['input', '.results', 'p', 'ol'].map(selector => search.querySelector(selector))
const MAX_RESULTS = 20

const element = (name, properties, ...children) => {
  const created = Object.assign(document.createElement(name), properties)
  created.append(...children)
  return created
}

const load = name =>
  new Promise((onload, onerror) => document.head.append(element('script', { src: root + name, onload, onerror })))

/** Most readers use the app, and their everyday words also occur all over the references. */
const boostDocument = id => (window.sections[id].url.startsWith('docs/web.html') ? 8 : 1)

async function createIndex() {
  await Promise.all([load('assets/minisearch.js'), load('assets/sections.js')])
  const created = new window.MiniSearch({
    fields: ['heading', 'page', 'text'],
    searchOptions: { boost: { heading: 4, page: 2 }, boostDocument, combineWith: 'AND', prefix: true },
  })
  created.addAll(window.sections.map((section, id) => ({ ...section, id })))
  return created
}

/** Returns the text around the query, or else around the first of the terms, with the match marked. */
function excerpt(text, query, terms) {
  const lower = text.toLowerCase()
  const match = [query.toLowerCase(), ...terms].find(term => lower.includes(term)) ?? ''
  const start = lower.indexOf(match)
  const end = start + match.length
  const before = start > 50 ? text.slice(start - 50, start).replace(/^\S*/, '…') : text.slice(0, start)
  return [before, element('mark', {}, text.slice(start, end)), text.slice(end, end + 110).replace(/\S*$/, '…')]
}

let index
async function update() {
  const searchable = await (index ??= createIndex())
  const query = input.value.trim()
  const exact = searchable.search(query)
  const hits = exact.length > 0 ? exact : searchable.search(query, { fuzzy: 0.2 })
  const items = hits.slice(0, MAX_RESULTS).map(({ id, terms }) => {
    const { url, page, heading, text } = window.sections[id]
    const title = element('strong', {}, page === heading ? page : `${page} › ${heading}`)
    return element('li', {}, element('a', { href: root + url }, title, ...excerpt(text, query, terms)))
  })
  list.replaceChildren(...items)
  summary.textContent = hits.length === 0 ? 'Nothing found.' : `Sections found: ${hits.length}`
  panel.hidden = query === ''
}

function show() {
  update().catch(() => {
    index = undefined
    summary.textContent = 'The search could not be loaded.'
    panel.hidden = false
  })
}

input.addEventListener('focus', show)
input.addEventListener('input', show)
search.addEventListener('keydown', ({ key, target }) => {
  if (key === 'Escape') panel.hidden = true
  if (key === 'Enter' && target === input) list.querySelector('a')?.click()
})
document.addEventListener('click', ({ target }) => {
  if (target !== input) panel.hidden = true
})

// Every page starts with its own entry of the navigation in view.
const current = document.querySelector('nav [aria-current]')
current.closest('nav').scrollTop = current.offsetTop - window.innerHeight / 3
