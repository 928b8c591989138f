import { prepareGroupPicture, type Conversation, type ProfileChange } from '@catbird/client'
import { useState } from 'preact/hooks'
import { useInfo } from '../session/session.js'
import { t } from '../text/translate.js'
import { useAction } from '../ui/hooks.js'
import { Dialog, toast } from '../ui/index.js'
import { PictureField } from '../ui/PictureField.js'

/** Edits a group's profile. It sends only the changed fields, so that it undoes nobody else's change. */
export function ProfileDialog({ chat, onClose }: { chat: Conversation; onClose: () => void }) {
  const [change, setChange] = useState<ProfileChange>({})
  const { busy, run } = useAction(toast)
  const [agreed, setAgreed] = useState(false)
  const info = useInfo(chat)
  const replacesAll = info.profileMissing && agreed
  const { name, description, picture } = { ...info, ...change }
  const set = (fields: ProfileChange) => {
    setChange(before => ({ ...before, ...fields }))
  }
  const save = async () => {
    const whole = { name, description, picture: picture ?? null }
    if (Object.keys(change).length > 0) await chat.setProfile(replacesAll ? whole : change)
    onClose()
  }
  return (
    <Dialog title={t('Edit group')} onClose={onClose}>
      <form
        class="stack"
        onSubmit={event => {
          event.preventDefault()
          run(save)
        }}
      >
        <PictureField
          name={name}
          picture={picture}
          prepare={prepareGroupPicture}
          onChange={picture => {
            set({ picture })
          }}
        />
        <label class="field">
          {t('Name')}
          <input
            dir="auto"
            maxLength={128}
            value={name}
            onInput={event => {
              set({ name: event.currentTarget.value })
            }}
          />
        </label>
        <label class="field">
          {t('Description')}
          <textarea
            dir="auto"
            rows={3}
            maxLength={512}
            value={description}
            onInput={event => {
              set({ description: event.currentTarget.value })
            }}
          />
        </label>
        {info.profileMissing && (
          <>
            <p role="alert">
              {t(
                'This device does not have the group’s current name, description and picture. They arrive when another member is online.',
              )}
            </p>
            <label class="check">
              <input
                type="checkbox"
                required
                checked={agreed}
                onChange={() => {
                  setAgreed(!agreed)
                }}
              />
              {t('Replace all three for everybody')}
            </label>
          </>
        )}
        <div class="dialog-actions">
          <button type="button" onClick={onClose}>
            {t('Cancel')}
          </button>
          <button class="primary" aria-disabled={busy}>
            {t('Save')}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
