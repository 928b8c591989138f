// The media, files and links of a conversation. Import it only on demand.
import type { Attachment, Conversation, MessageEntry } from '@catbird/client'
import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import { isPicture, isPlayable, isVoice } from '../media/downloads.js'
import { Download } from '../media/Files.js'
import { usePreviewUrl } from '../media/Frame.js'
import type { Slide } from '../media/gallery.js'
import { altOf } from '../media/Photo.js'
import { Player } from '../media/Player.js'
import { saveVoice } from '../media/saving.js'
import { Words } from '../message/Words.js'
import { Name } from '../people/Name.js'
import { useEntries } from '../session/entries.js'
import { shortTime } from '../text/format.js'
import { t } from '../text/translate.js'
import { Problem } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Dialog, Icon } from '../ui/index.js'
import { PartDialog } from '../ui/Part.js'
import { filesIn, findShared, linksIn, type Tab } from './shared.js'

const STEP = 24
const TABS = ['media', 'files', 'links'] as const

const loadViewer = () => import('../media/Viewer.js')

interface Props {
  chat: Conversation
  onShow: (id: string) => void
}

export function SharedDialog({ onClose, ...props }: Props & { onClose: () => void }) {
  const [tab, setTab] = useState<Tab>('media')
  const labels = { media: t('Media'), files: t('Files'), links: t('Links') }
  const onKeyDown = ({ key, currentTarget }: KeyboardEvent & { currentTarget: Element }) => {
    const step = { ArrowRight: 1, ArrowLeft: TABS.length - 1 }[key]
    const next = step ? currentTarget.querySelectorAll('button')[(TABS.indexOf(tab) + step) % TABS.length] : undefined
    next?.focus()
    next?.click()
  }
  return (
    <Dialog title={t('Media, files and links')} onClose={onClose}>
      <div class="shared-tabs" role="tablist" onKeyDown={onKeyDown}>
        {TABS.map(name => (
          <button
            key={name}
            role="tab"
            class={name === tab ? 'primary' : undefined}
            aria-selected={name === tab}
            tabIndex={name === tab ? 0 : -1}
            onClick={() => {
              setTab(name)
            }}
          >
            {labels[name]}
          </button>
        ))}
      </div>
      <div class="stack shared" role="tabpanel" aria-label={labels[tab]}>
        <List key={tab} tab={tab} {...props} />
      </div>
    </Dialog>
  )
}

/** Lists a tab's messages. It keeps only their ids and rereads them, so deleted and expired messages disappear. */
function useShared(chat: Conversation, tab: Tab) {
  const closing = useMemo(() => new AbortController(), [])
  const finder = useMemo(() => findShared(chat, tab, closing.signal), [])
  const [ids, setIds] = useState<string[]>([])
  const [isDone, setDone] = useState(false)
  const { run, ...state } = useAction()
  const more = () => {
    run(async () => {
      for (let count = 0; count < STEP; count++) {
        const { done, value } = await finder.next()
        setDone(done === true)
        if (done) return
        setIds(before => [...before, value])
      }
    })
  }
  useLayoutEffect(() => {
    more()
    return () => {
      closing.abort()
      void finder.return()
    }
  }, [])
  return { ...state, entries: useEntries(chat, ids) ?? [], isEmpty: isDone && ids.length === 0, isDone, more }
}

function List({ chat, tab, onShow }: Props & { tab: Tab }) {
  const { entries, busy, error, isDone, isEmpty, more } = useShared(chat, tab)
  const [slide, setSlide] = useState<Slide>()
  const closeViewer = () => {
    setSlide(undefined)
  }
  const item = (entry: MessageEntry, file: Attachment) =>
    isPicture(file) ? (
      <Thumbnail
        file={file}
        onClick={() => {
          setSlide({ entry, file, index: entry.files.indexOf(file) })
        }}
      />
    ) : isPlayable(file) ? (
      <Player chat={chat} messageId={entry.id} file={file}>
        <Download chat={chat} file={file} />
      </Player>
    ) : (
      <Download chat={chat} file={file} />
    )
  return (
    <>
      {entries.map(entry => (
        <article key={entry.key}>
          {filesIn(entry, tab).map(file => item(entry, file))}
          {linksIn(entry, tab).map(({ text }) => (
            <p>
              <Words text={text} />
            </p>
          ))}
          <small>
            <Name did={entry.sender} short /> · {shortTime(entry.at)} ·{' '}
            <button
              class="text-button"
              onClick={() => {
                onShow(entry.id)
              }}
            >
              {t('Show in chat')}
            </button>
            {filesIn(entry, tab).some(isVoice) && (
              <>
                {' · '}
                <button class="text-button" onClick={() => void saveVoice(chat, entry)}>
                  {t('Save')}
                </button>
              </>
            )}
          </small>
        </article>
      ))}
      <Problem text={error} />
      <small role="status">{busy ? t('Loading…') : isEmpty && t('This device has none from this conversation.')}</small>
      {!isDone && entries.length > 0 && (
        <button aria-disabled={busy} onClick={more}>
          {t('Show more')}
        </button>
      )}
      {slide && (
        <PartDialog load={loadViewer} onClose={closeViewer}>
          {({ Viewer }) => <Viewer chat={chat} start={slide} onClose={closeViewer} />}
        </PartDialog>
      )}
    </>
  )
}

function Thumbnail({ file, onClick }: { file: Attachment; onClick: () => void }) {
  const url = usePreviewUrl(file.preview)
  return (
    <button class="thumbnail" aria-label={altOf(file)} onClick={onClick}>
      {url ? <img src={url} alt="" loading="lazy" /> : <Icon name="download" />}
    </button>
  )
}
