// Two made-up languages, and what they reveal on a screen.
import { IntlMessageFormat } from 'intl-messageformat'
import type { Page } from 'playwright-core'
import { sourceTexts } from '../texts-check.js'

type Elements = ReturnType<IntlMessageFormat['getAst']>

/** Returns a catalog in which `change` has altered the words, and no placeholder. */
function catalogOf(change: (words: string) => string): Record<string, string> {
  const print = (elements: Elements): string =>
    elements
      .map(element => {
        if (!('value' in element)) return '#'
        const { type, value } = element
        if ('children' in element) return `<${value}>${print(element.children)}</${value}>`
        if (!('options' in element)) return type ? `{${value}}` : change(value)
        const forms = Object.entries(element.options).map(([name, form]) => `${name} {${print(form.value)}}`)
        return `{${value}, ${'pluralType' in element ? 'plural' : 'select'}, ${forms.join(' ')}}`
      })
      .join('')
  return Object.fromEntries([...sourceTexts()].map(text => [text, print(new IntlMessageFormat(text).getAst())]))
}

/** Has no Latin letter, so any on the screen is from outside the catalog. */
export const cyrillic = () =>
  catalogOf(words => words.replace(/[a-z]/gi, letter => String.fromCharCode(letter.charCodeAt(0) + 0x3cf)))

/** As in real translations, short texts grow most. */
export const longer = () =>
  catalogOf(words =>
    words.replace(
      /[a-z]+/gi,
      word => word + word.toLowerCase().slice(0, Math.ceil(word.length * (words.length < 15 ? 0.8 : 0.4))),
    ),
  )

/** Returns the Latin words that the page shows, or tells a screen reader. */
export const latinWords = (page: Page) =>
  page.evaluate(() => {
    const texts = [
      ...document.body.querySelectorAll(':not(noscript, [lang], .secret, .emoji-list *, .emoji-categories *)'),
    ].flatMap(element => [
      ...[...element.childNodes].filter(node => node instanceof Text).map(node => node.data),
      ...['aria-label', 'title', 'placeholder', 'alt'].map(name => element.getAttribute(name)),
    ])
    return [...new Set(texts.join(' ').match(/[a-z]{2,}/gi))]
  })

/** Returns the controls that cut off their label or break its words, stick out sideways, or leave the text beside them no room. */
export const clippedControls = (page: Page) =>
  page.evaluate(() => {
    const breaksWord = (node: Node) =>
      node instanceof Text &&
      [...node.data.matchAll(/\p{sc=Latin}+/gu)].some(({ index, 0: word }) => {
        const range = new Range()
        range.setStart(node, index)
        range.setEnd(node, index + word.length)
        return range.getClientRects().length > 1
      })
    const isClipped = (control: Element) => {
      const { left, right } = control.getBoundingClientRect()
      const frame = (control.closest('dialog, .card, .chat-bar') ?? document.body).getBoundingClientRect()
      const beside = control.parentElement?.querySelector(':scope > :is(p, div, label)')
      return (
        [...control.childNodes].some(breaksWord) ||
        control.scrollWidth > control.clientWidth + 1 ||
        control.scrollHeight > control.clientHeight + 2 ||
        left < frame.left - 1 ||
        right > frame.right + 1 ||
        (beside && beside.clientWidth < 90 && beside.clientHeight > 40)
      )
    }
    return [...document.querySelectorAll('button, .button, select')]
      .filter(control => control.checkVisibility() && /\p{L}/u.test(control.textContent) && isClipped(control))
      .map(control => control.textContent)
  })

/** Returns the words and the controls that are outside the screen, and the words that lack the room for ten letters. */
export const squeezed = (page: Page) =>
  page.evaluate(() => {
    const top = [...document.querySelectorAll(':modal')].at(-1) ?? document.body
    const isOutside = ({ left, right }: DOMRect) => left < -1 || right > innerWidth + 1
    const found = [...top.querySelectorAll('*')].flatMap(element => {
      if (!element.checkVisibility() || element.closest('.visually-hidden, .emoji-categories, noscript')) return []
      const [box, em] = [element.getBoundingClientRect(), parseFloat(getComputedStyle(element).fontSize)]
      const isBelow = top === document.body && element.closest('.composer') && box.bottom > innerHeight
      if (element.matches('button, input, select, textarea') && (isOutside(box) || isBelow))
        return element.ariaLabel ?? element.textContent
      if (element.closest('.ellipsis'))
        return element.scrollWidth > element.clientWidth && box.width < 3 * em ? element.textContent : []
      return [...element.childNodes].flatMap(node =>
        [...(node instanceof Text ? node.data : '').matchAll(/\p{L}+/gu)].flatMap(({ index, 0: word }) => {
          const range = new Range()
          range.setStart(node, index)
          range.setEnd(node, index + word.length)
          const isBroken = word.length <= 10 && range.getClientRects().length > 1
          return isBroken || isOutside(range.getBoundingClientRect()) ? word : []
        }),
      )
    })
    return [...new Set(found)]
  })

/** Returns the app's own texts that are cut off. What people have written has its own direction, and may be shortened. */
export const cutTexts = (page: Page) =>
  page.evaluate(() => {
    const top = [...document.querySelectorAll(':modal')].at(-1) ?? document.body
    const pen = document.createElement('canvas').getContext('2d')!
    return [...top.querySelectorAll('.ellipsis:not(bdi, [dir]), select, [placeholder]')].flatMap(element => {
      if (!element.checkVisibility()) return []
      const { font, paddingLeft, paddingRight } = getComputedStyle(element)
      const isList = element instanceof HTMLSelectElement
      const text = isList ? element.selectedOptions[0]!.text : element.getAttribute('placeholder')
      if (text === null) return element.scrollWidth > element.clientWidth ? element.textContent : []
      if (element instanceof HTMLTextAreaElement) return element.scrollHeight > element.clientHeight + 1 ? text : []
      pen.font = font
      const room = element.clientWidth - parseFloat(paddingLeft) - parseFloat(paddingRight) - (isList ? 16 : 0)
      return pen.measureText(text).width > room ? text : []
    })
  })
