import type { HistoryProgress } from '@catbird/client/archive'
import { t } from '../text/translate.js'

const phases = () => ({
  exporting: t('Encrypting messages…'),
  waiting: t('Waiting for the other device…'),
  verifying: t('Checking messages…'),
  importing: t('Storing messages…'),
})

export function Progress({ progress }: { progress?: HistoryProgress }) {
  const value = progress?.total ? Math.min(1, progress.done / progress.total) : undefined
  return (
    <label class="field">
      {progress ? phases()[progress.phase] : t('Starting…')}
      {value === undefined ? <progress key="unknown" /> : <progress key="known" value={value} />}
    </label>
  )
}
