import { Icon } from '../ui/index.js'
import type { Attached } from './attached.js'
import type { Draft } from './draft.js'
import { formatSize } from './format.js'
import { usePreviewUrl } from './Frame.js'
import { plain } from './text.js'

function statusOf({ file, kind, prepared, asFile, isUnreadable, isSending }: Attached): string {
  if (isSending) return 'Sending…'
  if (isUnreadable) return 'Cannot be read'
  if (asFile || kind === 'video') return `${formatSize(file.size)}, with metadata`
  if (kind === 'other') return formatSize(file.size)
  return prepared ? `${formatSize(prepared.data.size)}, no metadata` : 'Preparing…'
}

/** A file in the composer, with what will be sent of it. */
export function AttachedFile({ draft, attached }: { draft: Draft; attached: Attached }) {
  const url = usePreviewUrl(attached.prepared?.preview)
  const name = plain(attached.file.name)
  return (
    <li>
      <span class="upload-preview">
        {url ? <img src={url} alt="" /> : <Icon name={attached.isUnreadable ? 'warning' : 'file'} />}
      </span>
      <span class="upload-text">
        <bdi class="ellipsis">{name}</bdi>
        <small class={attached.isUnreadable ? 'danger' : undefined}>{statusOf(attached)}</small>
        {attached.kind === 'picture' && (
          <label class="choice upload-choice">
            <input
              type="checkbox"
              checked={attached.asFile}
              disabled={attached.isSending}
              onChange={({ currentTarget }) => {
                draft.sendAsFile(attached, currentTarget.checked)
              }}
            />
            Send as file<span class="visually-hidden">: {name}</span>
          </label>
        )}
      </span>
      <button
        type="button"
        class="icon-button"
        aria-label={`Remove ${name}`}
        disabled={attached.isSending}
        onClick={() => {
          draft.detach(attached)
        }}
      >
        <Icon name="close" />
      </button>
    </li>
  )
}
