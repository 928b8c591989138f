import { useState } from 'preact/hooks'
import { chooseLanguage, chosenLanguage } from '../platform/locale.js'
import { checkHost, needsNewVersion } from '../platform/parts.js'
import { describe } from '../text/errors.js'
import { catalogFile, ENGLISH, LANGUAGES, pickLanguage } from '../text/languages.js'
import { currentLanguage, t } from '../text/translate.js'
import { toast } from '../ui/index.js'
import { PartProblem } from '../ui/Part.js'

/** Returns what to tell the user if the host no longer has this version's catalog for a choice. */
async function explainOutdated(choice: string): Promise<string | undefined> {
  const { tag } = pickLanguage(choice, navigator.languages)
  try {
    if (tag !== ENGLISH) await checkHost(new URL(catalogFile(tag), location.href))
  } catch (error) {
    if (needsNewVersion()) return describe(error)
  }
  return undefined
}

/** Each language is listed under its own name, so that users who cannot read the current language find theirs. */
export function LanguageChoice() {
  const [loading, setLoading] = useState<string>()
  const [outdated, setOutdated] = useState<string>()
  const choose = async (tag: string) => {
    setOutdated(undefined)
    setLoading(tag)
    try {
      await chooseLanguage(tag)
    } catch (cause) {
      const text = await explainOutdated(tag)
      setOutdated(text)
      if (!text) toast(new Error(t('The language cannot be loaded. Check your connection, and try again.'), { cause }))
    }
    setLoading(latest => (latest === tag ? undefined : latest))
  }
  return (
    <div class="field">
      <select
        aria-label={t('Language')}
        value={loading ?? chosenLanguage()}
        onChange={event => void choose(event.currentTarget.value)}
      >
        <option value="">{t('Same as the browser')}</option>
        {LANGUAGES.map(({ tag, name }) => (
          <option key={tag} value={tag} lang={tag}>
            {name}
          </option>
        ))}
      </select>
      <PartProblem text={outdated} />
      {LANGUAGES.some(({ tag, byModel }) => byModel && tag === currentLanguage()) && (
        <small>{t('Translated by an AI model. It may contain mistakes.')}</small>
      )}
    </div>
  )
}
