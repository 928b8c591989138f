import type { Picture } from '@catbird/client'
import { useRef } from 'preact/hooks'
import { t } from '../text/translate.js'
import { Avatar, toast } from './index.js'

interface Props {
  name: string
  picture?: Picture | null
  prepare: (file: Blob) => Promise<Picture>
  onChange: (picture: Picture | null) => void
}

/** Chooses or removes the picture of a group or an account. */
export function PictureField({ name, picture, prepare, onChange }: Props) {
  const chooser = useRef<HTMLInputElement>(null)
  const choose = async (input: HTMLInputElement) => {
    const [file] = input.files ?? []
    input.value = ''
    if (file) onChange(await prepare(file))
  }
  return (
    <div class="details-picture">
      <Avatar name={name} picture={picture ?? undefined} />
      <input
        ref={chooser}
        type="file"
        accept="image/*"
        hidden
        onChange={event => void choose(event.currentTarget).catch(toast)}
      />
      <button type="button" onClick={() => chooser.current?.click()}>
        {picture ? t('Change') : t('Choose picture')}
      </button>
      {picture && (
        <button
          type="button"
          onClick={() => {
            onChange(null)
          }}
        >
          {t('Remove')}
        </button>
      )}
    </div>
  )
}
