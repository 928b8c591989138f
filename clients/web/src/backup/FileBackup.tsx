import { exportHistory, importHistory, type HistoryProgress } from '@catbird/client/archive'
import { useRef, useState } from 'preact/hooks'
import { IncludeFiles } from '../media/FileSpace.js'
import { saveFile } from '../platform/save.js'
import { setPreference } from '../session/preferences.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { formatMoment } from '../text/format.js'
import { sentences, t } from '../text/translate.js'
import { Form, VerbatimField } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Dialog, toast } from '../ui/index.js'
import { Progress } from '../ui/Progress.js'
import { useShownCode } from './shown.js'

export function CreateBackup() {
  const { me } = useSession()
  const { account, hide } = useShell()
  const action = useAction()
  const [code, markUsed] = useShownCode('shownFileCode')
  const [files, setFiles] = useState(true)
  const [progress, onProgress] = useState<HistoryProgress | undefined>(undefined)
  async function save(signal: AbortSignal) {
    const archive = exportHistory(me, code, { files, signal, onProgress })
    const headers = { 'content-type': 'application/octet-stream' }
    saveFile(await new Response(archive, { headers }).blob(), 'history', 'catbird')
    markUsed()
    setPreference(account, 'backupSuggested', 'done')
    toast(t('The backup is in your downloads.'))
    hide()
  }
  return (
    <Dialog title={t('Back up your messages')} onClose={hide}>
      <Form action={action} label={t('Download backup')} onSubmit={save}>
        <p>{t('This file gets a recovery code of its own. Nobody can open it without that code, not even you.')}</p>
        <p class="secret long">{code}</p>
        <label class="check">
          <input type="checkbox" required autofocus />
          {t('I have saved the code in a safe place')}
        </label>
        <IncludeFiles checked={files} onChange={setFiles} />
        {action.busy && <Progress progress={progress} />}
      </Form>
    </Dialog>
  )
}

export function RestoreBackup() {
  const { me } = useSession()
  const { account, hide } = useShell()
  const action = useAction()
  const input = useRef<HTMLInputElement>(null)
  const [code, setCode] = useState('')
  const [progress, onProgress] = useState<HistoryProgress | undefined>(undefined)
  async function restore(signal: AbortSignal) {
    const file = input.current?.files?.[0]
    if (!file) throw new Error(t('Choose a backup file.'))
    const { messages, createdAt } = await importHistory(me, file, code, { signal, onProgress })
    setPreference(account, 'historyOffered', 'dismissed')
    toast(
      sentences(
        t('Restored {count, plural, one {# message} other {# messages}}.', { count: messages }),
        t('The backup reaches up to {date}.', { date: formatMoment(createdAt) }),
      ),
    )
    hide()
  }
  return (
    <Dialog title={t('Restore a backup')} onClose={hide}>
      <Form action={action} label={t('Restore')} onSubmit={restore}>
        <label class="field">
          {t('Backup file')}
          <input ref={input} type="file" required autofocus />
        </label>
        <VerbatimField label={t('Recovery code')} value={code} onChange={setCode} />
        {action.busy && <Progress progress={progress} />}
      </Form>
    </Dialog>
  )
}
