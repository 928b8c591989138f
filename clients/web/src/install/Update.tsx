import { useLayoutEffect } from 'preact/hooks'
import { hasFragileDraft } from '../drafts/draft.js'
import { useRefresh } from '../platform/refresh.js'
import { isOutdated, OUTDATED } from '../platform/register.js'
import { t } from '../text/translate.js'
import { Banner } from '../ui/Banner.js'
import { confirm } from '../ui/index.js'

const isPlaying = () => [...document.querySelectorAll<HTMLMediaElement>('audio, video')].some(media => !media.paused)

/**
 * Reloads the page, after a question if a draft could be damaged. It does not refuse, because the draft may be in a
 * conversation where the user can no longer send or clear it.
 */
async function reload(): Promise<void> {
  const text = t('A message that you have not sent yet could lose its quote or its files. To keep them, send it first.')
  if (!hasFragileDraft() || (await confirm({ title: t('Update now?'), text, action: t('Update') }))) location.reload()
}

/** Starts a new version when the page is hidden and nothing would be lost. Until then, it shows an update button. */
export function Update() {
  const refresh = useRefresh()
  useLayoutEffect(() => {
    const controller = new AbortController()
    const { signal } = controller
    // A phone hides the page while the user chooses a file or takes a photo.
    let isChoosing = false
    const onClick = ({ target }: Event) => {
      isChoosing = target instanceof HTMLInputElement && target.type === 'file'
    }
    const update = () => {
      refresh()
      const isBusy = isChoosing || isPlaying() || hasFragileDraft() || document.querySelector('dialog[open]')
      if (isOutdated() && document.hidden && !isBusy) location.reload()
    }
    addEventListener('click', onClick, { signal, capture: true })
    addEventListener(OUTDATED, update, { signal })
    document.addEventListener('visibilitychange', update, { signal })
    return () => {
      controller.abort()
    }
  }, [])
  return isOutdated() ? (
    <Banner kind="update" icon="download" action={[t('Update'), () => void reload()]}>
      {t('A new version of Catbird is ready.')}
    </Banner>
  ) : null
}
