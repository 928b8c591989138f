// The viewer for pictures. Import it only on demand.
import type { Conversation } from '@catbird/client'
import { useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks'
import { Name } from '../people/Name.js'
import { useRefresh } from '../platform/refresh.js'
import { dayOrTime } from '../text/format.js'
import { t } from '../text/translate.js'
import { useObjectUrl } from '../ui/hooks.js'
import { Dialog, Icon, toast } from '../ui/index.js'
import { keyOf, save, useDownload } from './downloads.js'
import { usePreviewUrl } from './Frame.js'
import { Gallery, type Direction, type Slide } from './gallery.js'
import { altOf, outlineOf } from './Photo.js'
import { Zoom } from './Zoom.js'

/** Shows the pictures of a conversation one at a time. It closes if the shown one is deleted. */
export function Viewer({ chat, start, onClose }: { chat: Conversation; start: Slide; onClose: () => void }) {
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
  return (
    <Dialog title={altOf(current.file)} onClose={onClose}>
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
              <Name did={entry.sender} />
            </span>
            <span class="ellipsis">{dayOrTime(entry.at)}</span>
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

/** As in picture-2026-05-01-143005.jpg, with the local time of the message. Its further files get a number. */
function datedName({ entry, file, index }: Slide): string {
  const at = new Date(entry.at)
  const local = new Date(at.getTime() - at.getTimezoneOffset() * 60_000).toISOString()
  const time = local.slice(0, 19).replace('T', '-').replaceAll(':', '')
  const stem = file.name.replace(/\.[a-z]{3,4}$/i, '') || 'picture'
  const extension = file.type.replace('image/', '').replace('jpeg', 'jpg')
  return `${stem}-${time}${index > 0 ? `-${String(index + 1)}` : ''}.${extension}`
}
