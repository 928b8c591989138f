// The dialogs that ask for the recovery code.
import type { HistoryProgress } from '@catbird/client/archive'
import { listBackups, replaceBackup, restoreBackups, startBackup } from '@catbird/client/backup'
import { useState } from 'preact/hooks'
import { askAbout, loadDevices } from '../session/devices.js'
import { setPreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { formatMoment } from '../text/format.js'
import { sentences, t } from '../text/translate.js'
import { Form, Problem } from '../ui/Form.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { confirm, Dialog, toast } from '../ui/index.js'
import { Progress } from '../ui/Progress.js'
import { BackupList } from './BackupList.js'
import { Shortfall } from './Shortfall.js'
import { useShownCode } from './shown.js'

/** Only Apple's browsers have this property. It is true on the Home Screen. */
const isInSafari = () => Reflect.get(navigator, 'standalone') === false

interface FieldProps {
  label: string
  autocomplete: 'new-password' | 'current-password'
  value: string
  onChange: (value: string) => void
}

/** A password field with a user name, which is what a password manager saves and fills in. */
function CodeField({ label, autocomplete, value, onChange }: FieldProps) {
  const { me, personOf } = useSession()
  const [visible, setVisible] = useState(false)
  // A password manager finds its entry by this name, so it is the same in all languages.
  const user = `Recovery code of ${personOf(me.did).handle ?? me.did}`
  return (
    <>
      <input hidden readonly type="text" name="username" autocomplete="username" value={user} />
      <label class="field">
        {label}
        <input
          required
          autofocus={autocomplete === 'current-password'}
          {...(visible ? { type: 'text' } : { type: 'password' })}
          name="password"
          autocomplete={autocomplete}
          autocapitalize="none"
          spellcheck={false}
          value={value}
          onInput={event => {
            onChange(event.currentTarget.value)
          }}
        />
      </label>
      <label class="check">
        <input
          type="checkbox"
          checked={visible}
          onChange={() => {
            setVisible(!visible)
          }}
        />
        {t('Show what I type')}
      </label>
    </>
  )
}

/** Starts a backup with a new code: the account's first, or one in place of a forgotten or leaked code. */
export function NewCode({ replaces = false }: { replaces?: boolean }) {
  const { me } = useSession()
  const { account, hide } = useShell()
  const action = useAction()
  const [shown, markUsed] = useShownCode('shownCode')
  const [code, setCode] = useState('')
  async function start() {
    await startBackup(me, code, { shown })
    markUsed()
    setPreference(account, 'backupOffered', 'done')
    toast(t('The automatic backup is on. This code opens it.'))
    hide()
  }
  const copy = () =>
    navigator.clipboard.writeText(shown).then(
      () => t('The code is copied.'),
      () => t('The browser does not let Catbird copy. Select the code, and copy it yourself.'),
    )
  return (
    <Dialog title={replaces ? t('Use a new recovery code') : t('Set up your backup')} onClose={hide} focusField={false}>
      <Form action={action} label={t('Start backup')} onSubmit={start}>
        {replaces ? (
          <p>
            {t(
              'This device starts a new backup of the messages that it has, and then deletes its earlier one. Other backups keep their code. If you have already made a new code on another device, enter that one.',
            )}
          </p>
        ) : (
          <p>
            {!isInSafari()
              ? t(
                  'A browser can lose your messages. The server can keep an encrypted copy, without files and disappearing messages.',
                )
              : t(
                  'A browser can lose your messages: Safari deletes them after seven days without a visit, unless Catbird is on the Home Screen. The server can keep an encrypted copy, without files and disappearing messages.',
                )}
          </p>
        )}
        <p>{t('Write this code down, or let your password manager save it. Nobody can open the backup without it.')}</p>
        <p class="secret long">{shown}</p>
        <button type="button" onClick={() => void copy().then(toast)}>
          {t('Copy the code')}
        </button>
        <CodeField label={t('Enter the code to confirm')} autocomplete="new-password" value={code} onChange={setCode} />
      </Form>
    </Dialog>
  )
}

const askToDeleteEarlier = () =>
  confirm({
    title: t('Delete the backup with your other code?'),
    text: sentences(
      t(
        'This device now backs up all its messages with the code that you have just entered. Its earlier backup gets no new messages, and your other code still opens it. Delete it if somebody else may know that code.',
      ),
      t('If your other code is the newer one, keep its backup, and enter that code again.'),
    ),
    action: t('Delete'),
    decline: t('Keep it'),
  })

/** Imports the account's backups, and encrypts this device's backup with the same code. */
export function EnterCode() {
  const { me } = useSession()
  const { account, show, hide } = useShell()
  const action = useAction()
  const { value: list, error } = useLoaded(() => listBackups(me), [me])
  const [code, setCode] = useState('')
  const [progress, onProgress] = useState<HistoryProgress | undefined>(undefined)
  async function restore(signal: AbortSignal) {
    const { older } = await loadDevices(me, account)
    const { backups, missing, earlier, createdAt, partial } = await restoreBackups(me, code, { signal, onProgress })
    setPreference(account, 'backupOffered', 'done')
    if (earlier && (await askToDeleteEarlier())) await replaceBackup(me, earlier)
    if (missing > 0)
      throw new Error(t('Some of your messages are back, but a part of the backup is missing. Try again.'))
    setPreference(account, 'historyOffered', 'dismissed')
    // Whoever restores a backup has often lost a device, which stays signed in until it is removed.
    askAbout(
      account,
      older.map(({ deviceId }) => deviceId),
    )
    // After a change of codes, the other backups usually have the code that this device has just used.
    const hasOthers = !earlier && backups < (list?.backups.length ?? 0)
    const date = formatMoment(createdAt)
    const reach = partial
      ? t('The backup of {date} was not finished, so it may also lack earlier messages.', { date })
      : t('The backup reaches up to {date}.', { date })
    if (hasOthers || partial) {
      const others = hasOthers ? [t('Some of your messages are back. Other backups need another code.')] : []
      show(<Shortfall texts={[...others, reach]} />)
      return
    }
    toast(sentences(t('Your messages are back.'), reach))
    hide()
  }
  return (
    <Dialog title={t('Get your messages back')} onClose={hide}>
      <Form action={action} label={t('Restore')} onSubmit={restore}>
        <BackupList backups={list?.backups} />
        <Problem text={error} />
        <CodeField label={t('Recovery code')} autocomplete="current-password" value={code} onChange={setCode} />
        <p>
          {sentences(
            t('From then on, this code opens this device’s backup too.'),
            t('If you have several codes, enter the newest one last.'),
          )}
        </p>
        {action.busy && <Progress progress={progress} />}
        {!action.busy && !!list?.quota && (
          <button
            type="button"
            onClick={() => {
              show(<NewCode replaces />)
            }}
          >
            {t('I no longer have the code')}
          </button>
        )}
      </Form>
    </Dialog>
  )
}
