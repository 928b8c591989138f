import { useState } from 'preact/hooks'
import { currentLanguage, t } from '../text/translate.js'
import { Form, VerbatimField } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Dialog } from '../ui/index.js'

export function DeleteAccount({ onDelete, onClose }: { onDelete: () => Promise<unknown>; onClose: () => void }) {
  const [word, setWord] = useState('')
  const expected = t('delete')
  async function submit() {
    if (word.trim().localeCompare(expected, currentLanguage(), { sensitivity: 'base' }) !== 0)
      throw new Error(t('Type the word “{word}” to continue.', { word: expected }))
    await onDelete()
  }
  return (
    <Dialog title={t('Delete your chat account?')} onClose={onClose}>
      <Form action={useAction()} label={t('Delete for good')} danger onSubmit={submit}>
        <p>
          {t(
            'You leave all conversations, and the server deletes your messages, files and devices. This cannot be undone.',
          )}
        </p>
        <p>
          {t(
            'Your automatic backups and the messages in this browser are erased too. Your other devices keep their messages until you open Catbird there and agree to erase them.',
          )}
        </p>
        <p class="muted">{t('Other members keep what they have received. Your AT Protocol account stays as it is.')}</p>
        <VerbatimField label={t('Type “{word}” to confirm', { word: expected })} value={word} onChange={setWord} />
      </Form>
    </Dialog>
  )
}
