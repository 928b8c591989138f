import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { Dialog } from '../ui/index.js'

/** Lists what is still missing after a restore or a transfer. Unlike a toast, it stays until the user has read it. */
export function Shortfall({ texts }: { texts: string[] }) {
  const { hide } = useShell()
  return (
    <Dialog title={t('Some messages are missing')} onClose={hide}>
      <div class="stack">
        {texts.map(text => (
          <p key={text}>{text}</p>
        ))}
      </div>
      <div class="dialog-actions">
        <button class="primary" autofocus onClick={hide}>
          {t('OK')}
        </button>
      </div>
    </Dialog>
  )
}
