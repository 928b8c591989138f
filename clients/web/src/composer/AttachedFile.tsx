import type { Attached } from '../drafts/attached.js'
import type { Draft } from '../drafts/draft.js'
import { isVoice } from '../media/downloads.js'
import { usePreviewUrl } from '../media/Frame.js'
import { Voice } from '../media/Voice.js'
import { formatSize } from '../text/format.js'
import { plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { Icon } from '../ui/index.js'

function statusOf(attached: Attached): string {
  const { file, kind, size, progress, asFile, isUnreadable, isTooLarge, isSending } = attached
  if (attached.obstacle) return t('Preparing…')
  if (progress !== undefined) return t('Scaling down… {progress, number, percent}', { progress })
  if (isSending) return t('Sending…')
  if (size === undefined) return kind === 'other' ? formatSize(file.size) : t('Preparing…')
  if (isTooLarge) return t('{size}, too large', { size: formatSize(size) })
  if (isUnreadable) return t('Cannot be read')
  if (kind === 'other') return formatSize(size)
  return asFile
    ? t('{size}, with metadata', { size: formatSize(size) })
    : t('{size}, no metadata', { size: formatSize(size) })
}

/** A file in the composer, shown in the form in which it will be sent. */
export function AttachedFile({ draft, attached }: { draft: Draft; attached: Attached }) {
  const url = usePreviewUrl(attached.prepared?.preview)
  const isRecording = attached.kind === 'other' && isVoice(attached.file)
  const name = isRecording ? t('Voice note') : plain(attached.file.name)
  const { problem, progress } = attached
  const isScaling = progress !== undefined
  return (
    <li>
      {isRecording ? (
        <Voice blob={attached.prepared?.data ?? attached.file} />
      ) : (
        <>
          {' '}
          <span class="upload-preview">
            {url ? <img src={url} alt="" /> : <Icon name={problem ? 'warning' : 'file'} />}
          </span>
          <span class="upload-text">
            <bdi class="ellipsis">{name}</bdi>
            <small class={problem ? 'danger' : undefined}>{statusOf(attached)}</small>
            {isScaling && <progress value={progress} aria-label={t('Scaling down {name}', { name })} />}
            {attached.kind !== 'other' && (
              <label class="choice upload-choice">
                <input
                  type="checkbox"
                  checked={attached.asFile}
                  disabled={attached.isSending}
                  onChange={({ currentTarget }) => {
                    draft.sendAsFile(attached, currentTarget.checked)
                  }}
                />
                {t('Send as file')}
                <span class="visually-hidden">: {name}</span>
              </label>
            )}
          </span>
        </>
      )}{' '}
      <button
        type="button"
        class="icon-button"
        aria-label={isScaling ? t('Cancel {name}', { name }) : t('Remove {name}', { name })}
        disabled={attached.isSending && !isScaling}
        onClick={() => {
          draft.detach(attached)
        }}
      >
        <Icon name="close" />
      </button>
    </li>
  )
}
