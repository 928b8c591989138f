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

/**
 * Returns the language that the user has `chosen`, or else the first of the browser's that the app has. `dates` is the
 * locale of dates and times, with the browser's region. Where English only stands in, they stay as the browser has them.
 */
export function pickLanguage(chosen: string, preferred: readonly string[]): { tag: string; dates?: string } {
  const tags = LANGUAGES.map(({ tag }) => tag)
  const [tag = ENGLISH] = [chosen, ...preferred].flatMap(wanted =>
    tags.includes(wanted) ? wanted : tags.filter(tag => isAlike(tag, wanted)),
  )
  if (tag === ENGLISH && chosen !== ENGLISH) return { tag }
  // Some systems report tags that Intl refuses, such as en-US@posix.
  return { tag, dates: preferred.find(other => isAlike(other, tag) && /^[a-z]+-([A-Z]{2}|\d{3})$/.test(other)) ?? tag }
}
