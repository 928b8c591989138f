export interface Language {
  /** Its BCP 47 tag, which also names its file in catalogs/. */
  tag: string
  /** Its name in the language itself. */
  name: string
  /** A model has translated it, and no speaker has checked that. */
  byModel?: true
}

export const ENGLISH = 'en'

export const LANGUAGES: Language[] = [
  { tag: 'de', name: 'Deutsch', byModel: true },
  { tag: ENGLISH, name: 'English' },
  { tag: 'es', name: 'Español', byModel: true },
  { tag: 'fr', name: 'Français', byModel: true },
  { tag: 'pt-BR', name: 'Português (Brasil)', byModel: true },
  { tag: 'ja', name: '日本語', byModel: true },
]

/** The files that the build makes for a language. English has no catalog. */
export const catalogFile = (tag: string): string => `texts-${tag}.json`
export const emojiFile = (tag: string): string => (tag === ENGLISH ? 'emoji.json' : `emoji-${tag}.json`)

const isAlike = (a: string, b: string) => a.split('-')[0] === b.split('-')[0]

export interface Locales {
  tag: string
  /** The locale of times, and of dates with words. By default, it is the browser's. */
  dates?: string
  /** The locale of dates that have only digits. By default, it is the browser's. */
  digits?: string
}

function firstKnown(wanted: readonly string[]): string | undefined {
  const tags = LANGUAGES.map(({ tag }) => tag)
  return wanted.flatMap(one => (tags.includes(one) ? one : tags.filter(tag => isAlike(tag, one))))[0]
}

/** Some systems report tags that Intl refuses, such as en-US@posix. */
const withRegion = (tag: string, preferred: readonly string[]) =>
  preferred.find(other => isAlike(other, tag) && /^[a-z]+-([A-Z]{2}|\d{3})$/.test(other)) ?? tag

/**
 * Returns the language that the user has `chosen`, or else the first of the browser's that the app has. A choice
 * changes only words: the clock keeps its 12 or 24 hours, and a date in digits keeps its order.
 */
export function pickLanguage(chosen: string, preferred: readonly string[]): Locales {
  const own = firstKnown(preferred) ?? ENGLISH
  // English may only be the fallback for a language that the app lacks, so the browser's own format is kept.
  const digits = own === ENGLISH ? undefined : withRegion(own, preferred)
  const tag = firstKnown([chosen])
  if (!tag) return { tag: own, dates: digits, digits }
  const { hourCycle } = new Intl.DateTimeFormat(digits, { hour: 'numeric' }).resolvedOptions()
  return { tag, dates: new Intl.Locale(withRegion(tag, preferred), { hourCycle }).toString(), digits }
}
