import type { Attached } from '../drafts/attached.js'
import type { Draft } from '../drafts/draft.js'
import { usePreviewUrl } from '../media/Frame.js'
import { formatSize } from '../text/format.js'
import { plain } from '../text/text.js'
import { Icon } from '../ui/index.js'

function statusOf({
  file,
  kind,
  prepared,
  size,
  progress,
  asFile,
  isUnreadable,
  isTooLarge,
  isSending,
}: Attached): string {
  if (progress !== undefined) return `Scaling down… ${(100 * progress).toFixed()}%`
  if (isSending) return 'Sending…'
  if (size === undefined) return kind === 'other' ? formatSize(file.size) : 'Preparing…'
  if (isTooLarge) return `${formatSize(size)}, too large`
  if (isUnreadable) return 'Cannot be read'
  if (kind === 'other') return formatSize(size)
  return `${formatSize(size)}, ${asFile || prepared?.data === file ? 'with' : 'no'} metadata`
}

/** A file in the composer, with what will be sent of it. */
export function AttachedFile({ draft, attached }: { draft: Draft; attached: Attached }) {
  const url = usePreviewUrl(attached.prepared?.preview)
  const name = plain(attached.file.name)
  const { problem, progress } = attached
  const isScaling = progress !== undefined
  return (
    <li>
      <span class="upload-preview">
        {url ? <img src={url} alt="" /> : <Icon name={problem ? 'warning' : 'file'} />}
      </span>
      <span class="upload-text">
        <bdi class="ellipsis">{name}</bdi>
        <small class={problem ? 'danger' : undefined}>{statusOf(attached)}</small>
        {isScaling && <progress value={progress} aria-label={`Scaling down ${name}`} />}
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
            Send as file<span class="visually-hidden">: {name}</span>
          </label>
        )}
      </span>
      <button
        type="button"
        class="icon-button"
        aria-label={`${isScaling ? 'Cancel' : 'Remove'} ${name}`}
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
