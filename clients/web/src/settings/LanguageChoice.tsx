import { useState } from 'preact/hooks'
import { chooseLanguage, chosenLanguage } from '../platform/locale.js'
import { LANGUAGES } from '../text/languages.js'
import { currentLanguage, t } from '../text/translate.js'
import { toast } from '../ui/index.js'

/** Each language is named in itself, so that somebody who cannot read the current one finds theirs. */
export function LanguageChoice() {
  const [loading, setLoading] = useState<string>()
  const choose = async (tag: string) => {
    setLoading(tag)
    try {
      await chooseLanguage(tag)
    } catch (error) {
      toast(error)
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
      {LANGUAGES.some(({ tag, byModel }) => byModel && tag === currentLanguage()) && (
        <small>{t('Translated by an AI model. It may contain mistakes.')}</small>
      )}
    </div>
  )
}
