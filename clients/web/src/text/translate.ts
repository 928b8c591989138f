// Looks up texts in the catalog of the current language. A text is a whole English sentence in ICU's message syntax,
// and is also its own key.
import { IntlMessageFormat, type FormatXMLElementFn } from 'intl-messageformat'
import { ENGLISH, type Locales } from './languages.js'

export type Catalog = Partial<Record<string, string>>
export type Values<Part = never> = Record<string, string | number | Part | FormatXMLElementFn<Part>>

let current: Locales & { catalog: Catalog } = { tag: ENGLISH, catalog: {} }
/** Caches the parsed texts. Its size is bounded, because its keys are the literals in the source. */
const parsed = new Map<string, IntlMessageFormat>()

export const currentLanguage = (): string => current.tag
export const dateLocale = (): string | undefined => current.dates
export const digitsLocale = (): string | undefined => current.digits

export function setLanguage(language: typeof current): void {
  current = language
  parsed.clear()
}

/** Returns a text in parts, with any objects among `values` in their places. */
export function translate<Part>(text: string, values?: Values<Part>): string | Part | (string | Part)[] {
  const translation = current.catalog[text]
  const english = () => new IntlMessageFormat(text, ENGLISH)
  try {
    const message = parsed.get(text) ?? (translation ? new IntlMessageFormat(translation, current.tag) : english())
    parsed.set(text, message)
    return message.format<Part>(values)
  } catch (error) {
    console.warn(error)
    return english().format<Part>(values)
  }
}

/**
 * Returns a text in the current language, or else in English. Pass a literal, so that texts.js finds it. Call it when
 * the text is needed, because no language is set while modules load.
 */
export const t = (text: string, values?: Record<string, string | number>): string =>
  String(translate<string>(text, values))

/** Puts whole sentences after each other, and leaves out those that do not apply. */
export const sentences = (...all: (string | false | undefined)[]): string =>
  all.filter(Boolean).join(' ').replaceAll('。 ', '。')
