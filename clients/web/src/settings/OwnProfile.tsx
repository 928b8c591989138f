// The account's public name and picture. Import it only on demand.
import type { PublicProfileChange } from '@catbird/client/atproto'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { codeOf } from '../text/errors.js'
import { t } from '../text/translate.js'
import { Form } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Dialog, Overlays } from '../ui/index.js'
import { PictureField } from '../ui/PictureField.js'
import { Screen } from '../ui/Screen.js'

type Save = (change: PublicProfileChange) => Promise<unknown>

function explain(cause: unknown): never {
  const text =
    codeOf(cause) === 'InvalidRequest'
      ? t('Choose a name that looks like neither a handle nor “You”.')
      : t('Your name and picture were not saved. Check your connection, and try again.')
  throw new Error(text, { cause })
}

/** It saves only what the user has changed, because other apps share the profile. */
function Fields(props: { current?: PublicProfileChange; other?: ComponentChildren; save: Save; onDone: () => void }) {
  const [change, setChange] = useState<PublicProfileChange>({})
  const { displayName = '', picture } = { ...props.current, ...change }
  const submit = async () => {
    if (Object.keys(change).length === 0 || (await props.save(change).catch(explain)) !== false) props.onDone()
  }
  return (
    <Form action={useAction()} label={t('Save')} other={props.other} onSubmit={submit}>
      <label class="field">
        {t('Name')}
        <input
          dir="auto"
          autocomplete="name"
          maxLength={64}
          value={displayName}
          onInput={event => {
            setChange({ ...change, displayName: event.currentTarget.value })
          }}
        />
      </label>
      <PictureField
        name={displayName}
        picture={picture}
        onChange={picture => {
          setChange(before => ({ ...before, picture }))
        }}
      />
      <p>{t('Everybody on the internet can see both, also in apps such as Bluesky.')}</p>
    </Form>
  )
}

/** Follows a sign-up. It comes before the app, because other devices remember a missing name for an hour. */
export function FirstProfile({ save, onDone }: { save: Save; onDone: () => void }) {
  return (
    <Screen title={t('Your name and picture')}>
      <Fields
        save={save}
        onDone={onDone}
        other={
          <button type="button" onClick={onDone}>
            {t('Skip')}
          </button>
        }
      />
      <Overlays />
    </Screen>
  )
}

export function OwnProfile() {
  const { me, personOf } = useSession()
  const { perform, hide } = useShell()
  const save: Save = ({ displayName, picture }) =>
    perform('setProfile', { displayName, jpeg: picture && [...picture.data] })
  return (
    <Dialog title={t('Your name and picture')} onClose={hide}>
      <Fields current={personOf(me.did)} save={save} onDone={hide} />
    </Dialog>
  )
}
