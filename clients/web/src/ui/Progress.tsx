import type { HistoryProgress } from '@catbird/client/archive'

const PHASES = {
  exporting: 'Encrypting messages…',
  waiting: 'Waiting for the other device…',
  verifying: 'Checking messages…',
  importing: 'Storing messages…',
}

export function Progress({ progress }: { progress?: HistoryProgress }) {
  const value = progress?.total ? Math.min(1, progress.done / progress.total) : undefined
  return (
    <label class="field">
      {progress ? PHASES[progress.phase] : 'Starting…'}
      {value === undefined ? <progress key="unknown" /> : <progress key="known" value={value} />}
    </label>
  )
}
