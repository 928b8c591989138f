// Puts every text of a line or a bar on a screen, without staging the event that causes it.
import { readFileSync } from 'node:fs'
import ts from '@typescript/typescript6'
import { IntlMessageFormat } from 'intl-messageformat'
import type { Page } from 'playwright-core'
import { isTextCall, nodesOf, placeholdersOf, sourceFiles } from '../texts-check.js'
import { squeezed } from './pseudo.js'

export interface Specimen {
  /** The class of the line or the bar. */
  kind: 'app-banner' | 'chat-bar' | 'timeline-note' | 'meta' | 'failure'
  text: string
  buttons: string[]
}

const german = JSON.parse(readFileSync('src/text/catalogs/de.json', 'utf8')) as Partial<Record<string, string>>

function inGerman(text: string): string {
  const { shown, choosing } = placeholdersOf(text)
  const values = [...shown, ...choosing].map(name =>
    name.startsWith('<')
      ? [name.slice(1, -1), (parts: string[]) => parts.join('')]
      : [name, choosing.has(name) || name === 'count' ? 12 : 'Helga Braun'],
  )
  return String(new IntlMessageFormat(german[text] ?? text, 'de').format(Object.fromEntries(values)))
}

/** Returns the texts of each function that renders a line or a bar. A bar gets its function's two longest labels. */
export function specimens(): Specimen[] {
  const marks = [
    ['app-banner', /<Banner\b/],
    ['chat-bar', /<(Bar|Question)\b/],
    ['meta', /class="meta"/],
    ['failure', /class="failure|'failure'|^const failures/],
  ] as const
  return sourceFiles().flatMap(file => {
    const nodes = nodesOf(file)
    return (nodes[0] as ts.SourceFile).statements.flatMap(statement => {
      const isLine = /timeline\/\w+Line\.tsx$/.test(file)
      const kind = isLine ? 'timeline-note' : marks.find(([, mark]) => mark.test(statement.getText()))?.[0]
      if (!kind) return []
      const texts = nodes
        .filter(node => node.pos >= statement.pos && node.end <= statement.end)
        .filter(isTextCall)
        .filter(call => !ts.findAncestor(call, node => ts.isJsxAttribute(node) && /label/.test(node.name.getText())))
        .map(call => inGerman((call.arguments[0] as ts.StringLiteral).text))
      const labels = kind === 'meta' || isLine ? [] : texts.filter(text => !/[.?]$/.test(text))
      const buttons = labels.toSorted((a, b) => b.length - a.length).slice(0, 2)
      return texts.filter(text => !labels.includes(text)).map(text => ({ kind, text, buttons }))
    })
  })
}

/** Shows a specimen in an open conversation that has a message. Returns what is cut off or out of sight. */
export async function faultsOf(page: Page, specimen: Specimen): Promise<string[]> {
  const hidden = await page.evaluate(({ kind, text, buttons }) => {
    const make = (tag: string, className: string, ...children: (Node | string)[]) => {
      const element = Object.assign(document.createElement(tag), { className })
      element.append(...children)
      return element
    }
    const last = (selector: string) => [...document.querySelectorAll(selector)].at(-1)!
    const answers = buttons.map((label, i) => make('button', i === 0 && kind === 'chat-bar' ? 'primary' : '', label))
    const icon = () => last('.icon').cloneNode(true)
    const close = make('button', 'icon-button', icon())
    const places = {
      'app-banner': () => [
        '.banners',
        make(
          'div',
          'app-banner urgent',
          icon(),
          make('p', '', text),
          make('div', 'app-banner-actions', ...answers, close),
        ),
      ],
      'chat-bar': () => [
        '.chat',
        make('section', kind, make('div', '', make('p', '', text)), make('div', 'chat-bar-actions', ...answers), close),
      ],
      'timeline-note': () => ['.timeline-entries', make('p', kind, icon(), text)],
      meta: () => ['.meta', make('span', '', text)],
      failure: () => ['.message', make('div', kind, make('span', '', text), ...answers)],
    } satisfies Record<Specimen['kind'], () => [string, Element]>
    document.querySelector('[data-specimen]')?.remove()
    const [parent, element] = places[kind]()
    element.dataset.specimen = ''
    last(parent).insertBefore(element, kind === 'chat-bar' ? last('.composer') : null)
    const isCovered = (answer: Element) => {
      const { x, y, width, height } = answer.getBoundingClientRect()
      return document.elementFromPoint(x + width / 2, y + height / 2) !== answer
    }
    const isCut = kind === 'meta' && last('.bubble').scrollWidth > last('.bubble').clientWidth + 1
    const needed = kind === 'app-banner' ? answers : kind === 'chat-bar' ? answers.slice(0, 1) : []
    return [...needed.filter(isCovered), ...(isCut ? [element] : [])].map(({ textContent }) => textContent)
  }, specimen)
  return [...hidden, ...(await squeezed(page))]
}
