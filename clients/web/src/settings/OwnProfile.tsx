// The account's public name and picture. Import it only on demand.
import { prepareProfilePicture } from '@catbird/client'
import type { CurrentProfile, PublicProfileChange } from '@catbird/client/atproto'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { OwnProfileStore } from '../session/account.js'
import { useShell } from '../session/shell.js'
import { codeOf } from '../text/errors.js'
import { t } from '../text/translate.js'
import { Form, Problem } from '../ui/Form.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { Dialog, Overlays } from '../ui/index.js'
import { PictureField } from '../ui/PictureField.js'
import { Screen } from '../ui/Screen.js'

type Save = (change: PublicProfileChange) => Promise<unknown>

interface Props {
  other?: ComponentChildren
  save: Save
  onDone: () => void
}

function explain(cause: unknown): never {
  const text =
    codeOf(cause) === 'InvalidRequest'
      ? t('Choose a name that looks like neither a handle nor “You”.')
      : t('Your name and picture were not saved. Check your connection, and try again.')
  throw new Error(text, { cause })
}

/** The profile's form. It saves only the changed fields, because other apps share the profile. */
function Fields({ current, ...props }: Props & { current: CurrentProfile }) {
  const [change, setChange] = useState<PublicProfileChange>({})
  const { displayName = '', picture } = { ...current, ...change }
  const exists = Boolean(current.displayName) || current.hasPicture
  // The form appears after its screen or dialog has placed the focus.
  const field = useRef<HTMLInputElement>(null)
  useLayoutEffect(() => field.current?.focus(), [])
  const submit = async () => {
    const changed = {
      ...(displayName !== (current.displayName ?? '') && { displayName }),
      ...(change.picture !== undefined && { picture }),
    }
    if (Object.keys(changed).length === 0 || (await props.save(changed).catch(explain)) !== false) props.onDone()
  }
  return (
    <Form action={useAction()} label={t('Save')} other={props.other} onSubmit={submit}>
      {exists && <p>{t('This is your current profile. What you change here replaces it, also on Bluesky.')}</p>}
      <label class="field">
        {t('Name')}
        <input
          ref={field}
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
        prepare={prepareProfilePicture}
        onChange={picture => {
          setChange(before => ({ ...before, picture }))
        }}
      />
      {current.hasPicture && picture === undefined && (
        <p>{t('Your current picture cannot be shown here. It stays unless you choose another.')}</p>
      )}
      <p>{t('Everybody on the internet can see both, also in apps such as Bluesky.')}</p>
    </Form>
  )
}

/** Loads the current profile, and shows the form only then, so that the user sees what a change would replace. */
function Editor({ load, ...props }: Props & { load: OwnProfileStore['get'] }) {
  const { value, error, reload } = useLoaded(load, [])
  if (value) return <Fields current={value} {...props} />
  return (
    <div class="stack">
      {error === undefined ? (
        <p class="waiting" role="status">
          <span class="spinner" />
          {t('Loading…')}
        </p>
      ) : (
        <Problem text={t('Your current name and picture cannot be loaded. Check your connection, and try again.')} />
      )}
      <div class="dialog-actions">
        {props.other}
        {error !== undefined && (
          <button type="button" class="primary" onClick={reload}>
            {t('Try again')}
          </button>
        )}
      </div>
    </div>
  )
}

/**
 * Asks for a name after “I am new here”, which can also end with a sign-in to an existing account. This screen comes
 * before the app, because other devices cache a missing name for an hour.
 */
export function FirstProfile({ profile, onDone }: { profile: OwnProfileStore; onDone: () => void }) {
  return (
    <Screen title={t('Your name and picture')}>
      <Editor
        load={profile.get}
        save={profile.set}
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

export function OwnProfile({ load }: { load: OwnProfileStore['get'] }) {
  const { perform, hide } = useShell()
  const save: Save = ({ displayName, picture }) =>
    perform('setProfile', { displayName, jpeg: picture && [...picture.data] })
  return (
    <Dialog title={t('Your name and picture')} onClose={hide}>
      <Editor load={load} save={save} onDone={hide} />
    </Dialog>
  )
}
