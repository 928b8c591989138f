import type { Attachment, Conversation } from '@catbird/client'
import { wasAccepted } from '../session/ended.js'
import { isInvitation } from '../session/rights.js'
import { useShell } from '../session/shell.js'
import { formatSize } from '../text/format.js'
import { t } from '../text/translate.js'
import { Icon } from '../ui/index.js'
import { Marked, matchesIn } from '../ui/Marked.js'
import { isPicture, isPlayable, isUnnamed, isVoice, keyOf, save, useDownload } from './downloads.js'
import { Photo } from './Photo.js'
import { Player } from './Player.js'

interface Props {
  chat: Conversation
  /** The search whose words are marked. */
  query?: string
}

interface FilesProps extends Props {
  messageId: string
  files: Attachment[]
  onEnlarge: (file: Attachment) => void
}

const MAX_PER_ROW = 3
/** A message shows at most this many pictures. The last tile counts the others, which the viewer shows. */
const MAX_TILES = 6

/** Spreads pictures evenly, so that none is left alone in the last row. */
function rowsOf(pictures: Attachment[]): Attachment[][] {
  const length = Math.ceil(pictures.length / MAX_PER_ROW)
  const start = (row: number) => Math.ceil((row * pictures.length) / length)
  return Array.from({ length }, (_, row) => pictures.slice(start(row), start(row + 1)))
}

/** The attachments of a message. An invitation shows no pictures, and fetches nothing without a click. */
export function Files({ chat, messageId, files, query, onEnlarge }: FilesProps) {
  const { account } = useShell()
  const accepted = chat.info.accepted || (!isInvitation(chat.info) && wasAccepted(account, chat))
  const pictures = accepted ? files.filter(isPicture) : []
  const others = files.filter(file => !pictures.includes(file))
  const download = (file: Attachment) => <Download key={keyOf(file)} chat={chat} file={file} query={query} />
  return (
    <>
      {pictures.length > 0 && (
        <div class={pictures.length > 4 ? 'pictures many' : 'pictures'}>
          {rowsOf(pictures.slice(0, MAX_TILES)).map((row, i) => (
            <div key={i}>
              {row.map(file => (
                <Photo
                  key={keyOf(file)}
                  chat={chat}
                  file={file}
                  more={file === pictures[MAX_TILES - 1] ? pictures.length - MAX_TILES : 0}
                  onEnlarge={() => {
                    onEnlarge(file)
                  }}
                />
              ))}
            </div>
          ))}
        </div>
      )}
      {pictures.filter(({ name }) => !isUnnamed(name) && matchesIn(name, query).length > 0).map(download)}
      {others.map(file =>
        accepted && isPlayable(file) ? (
          <Player key={keyOf(file)} chat={chat} messageId={messageId} file={file}>
            {download(file)}
          </Player>
        ) : (
          download(file)
        ),
      )}
    </>
  )
}

/** A file that is fetched on a click. A second click cancels that. */
export function Download({ chat, file, query }: Props & { file: Attachment }) {
  const onDone = (blob: Blob) => {
    save(blob, file.name)
  }
  const { status, running, toggle } = useDownload(chat, file, onDone, { outlast: true })
  return (
    <button class="file" onClick={toggle}>
      <Icon name={running ? 'close' : 'download'} />
      <span class="visually-hidden">{running ? t('Cancel the download') : t('Download')}</span>
      <span>
        <bdi>
          <Marked text={isVoice(file) ? t('Voice note') : file.name || t('File')} query={query} />
        </bdi>
        <small>{status ?? formatSize(file.size)}</small>
      </span>
    </button>
  )
}
