// The viewer for pictures. Import it only on demand.
import type { Conversation } from '@catbird/client'
import { useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks'
import { Name } from '../people/Name.js'
import { useRefresh } from '../platform/refresh.js'
import { dayOrTime } from '../text/format.js'
import { t } from '../text/translate.js'
import { useAction, useObjectUrl } from '../ui/hooks.js'
import { Dialog, Icon, toast } from '../ui/index.js'
import { keyOf, save, useDownload } from './downloads.js'
import { usePreviewUrl } from './Frame.js'
import { Gallery, slidesOf, type Direction, type Slide } from './gallery.js'
import { altOf, outlineOf } from './Photo.js'
import { datedName, saveAll } from './saving.js'
import { Zoom } from './Zoom.js'

interface Props {
  chat: Conversation
  start: Slide
  onForward?: (slide: Slide) => void
  onClose: () => void
}

/** Shows the pictures of a conversation one at a time. It closes if the shown one is deleted. */
export function Viewer({ chat, start, onForward, onClose }: Props) {
  const refresh = useRefresh()
  const gallery = useMemo(() => new Gallery(start, refresh), [start])
  const { current, isGone, isSearching } = gallery
  useLayoutEffect(() => {
    gallery.open(chat).catch(toast)
    return () => {
      gallery.close()
    }
  }, [gallery])
  useLayoutEffect(() => {
    if (isGone) onClose()
  }, [isGone])
  const step = (direction: Direction) => void gallery.step(direction).catch(toast)
  const stepper = (direction: Direction, label: string) => (
    <button
      class={direction < 0 ? 'icon-button viewer-step' : 'icon-button viewer-step next'}
      aria-label={label}
      title={label}
      aria-disabled={isSearching || !gallery.mayHave(direction)}
      onClick={() => {
        step(direction)
      }}
    >
      <Icon name="back" />
    </button>
  )
  const album = slidesOf(current.entry)
  const position = album.findIndex(({ index }) => index === current.index) + 1
  const saving = useAction(toast)
  const actions = (
    <>
      {album.length > 1 && (
        <button
          aria-disabled={saving.busy}
          onClick={() => {
            saving.run(() => saveAll(chat, current.entry))
          }}
        >
          {saving.busy && <span class="spinner" />}
          {t('Save all')}
        </button>
      )}
      {onForward && current.entry.status === 'sent' && (
        <button
          class="icon-button"
          aria-label={t('Forward')}
          title={t('Forward')}
          onClick={() => {
            onForward(current)
          }}
        >
          <Icon name="forward" />
        </button>
      )}
    </>
  )
  return (
    <Dialog
      title={
        album.length > 1
          ? t('{position, number} of {count, number}', { position, count: album.length })
          : altOf(current.file)
      }
      actions={actions}
      onClose={onClose}
    >
      <Picture
        key={`${current.entry.key} ${keyOf(current.file)}`}
        chat={chat}
        slide={current}
        onStep={step}
        onClose={onClose}
      />
      {stepper(-1, t('Previous picture'))}
      {stepper(1, t('Next picture'))}
    </Dialog>
  )
}

interface PictureProps {
  chat: Conversation
  slide: Slide
  onStep: (to: Direction) => void
  onClose: () => void
}

/** Shows the preview until the file has arrived. */
function Picture({ chat, slide, onStep, onClose }: PictureProps) {
  const { entry, file } = slide
  const [blob, setBlob] = useState<Blob>()
  const [broken, setBroken] = useState(false)
  const { status, running, toggle } = useDownload(chat, file, setBlob)
  const [full, preview] = [useObjectUrl(broken ? undefined : blob), usePreviewUrl(file.preview)]
  useEffect(toggle, [])
  return (
    <>
      <Zoom
        url={full ?? preview}
        alt={altOf(file)}
        class={outlineOf(file)}
        onStep={onStep}
        onClose={onClose}
        onError={() => {
          if (full) setBroken(true)
        }}
      />
      <small class="viewer-caption" role="status">
        {(broken ? t('This browser cannot show the picture.') : status) ?? (
          <>
            <span class="ellipsis">
              <Name did={entry.sender} short />
            </span>
            <span>{dayOrTime(entry.at)}</span>
          </>
        )}
      </small>
      <button
        class="viewer-save"
        disabled={running}
        onClick={() => {
          if (blob) save(blob, datedName(slide))
          else toggle()
        }}
      >
        <Icon name="download" /> {blob || running ? t('Download') : t('Try again')}
      </button>
    </>
  )
}
