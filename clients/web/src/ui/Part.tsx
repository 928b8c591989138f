// Shows the parts of the app that load on demand, or why they are missing.
import type { ComponentChildren } from 'preact'
import { useEffect } from 'preact/hooks'
import { needsNewVersion, retryParts, watchRetries } from '../platform/parts.js'
import { startNewVersion } from '../platform/register.js'
import { t } from '../text/translate.js'
import { Dialog } from './Dialog.js'
import { Problem } from './Form.js'
import { useAction, useLoaded } from './hooks.js'

/** Caches each loader's result, so that a loaded dialog opens at once. */
const known = new WeakMap<object, unknown>()

/** Loads a part, and keeps trying. Loading it before the first click also keeps it for use without a connection. */
export function usePart<T>(load: () => Promise<T>) {
  const part = useLoaded(load, [])
  const hasFailed = part.error !== undefined
  useEffect(() => (hasFailed ? watchRetries(part.reload) : undefined), [hasFailed])
  if (part.value !== undefined) known.set(load, part.value)
  return part
}

/** Shows the error of a part, if there is one, with the button that helps. */
export function PartProblem({ text }: { text?: string }) {
  const { busy, run } = useAction()
  if (!text) return null
  const update = () => {
    run(startNewVersion)
  }
  return (
    <div class="part-problem">
      <Problem text={text} />
      <button type="button" aria-disabled={busy} onClick={needsNewVersion() ? update : retryParts}>
        {busy && <span class="spinner" />}
        {needsNewVersion() ? t('Update') : t('Try again')}
      </button>
    </div>
  )
}

interface Props<T> {
  load: () => Promise<T>
  onClose: () => void
  children: (part: T) => ComponentChildren
}

/** Shows a dialog whose code loads on demand. While that fails, another dialog says why. */
export function PartDialog<T>({ load, onClose, children }: Props<T>) {
  const { value = known.get(load) as T | undefined, error } = usePart(load)
  if (value !== undefined) return <>{children(value)}</>
  return error === undefined ? null : (
    <Dialog title={t('Not available yet')} onClose={onClose}>
      <PartProblem text={error} />
    </Dialog>
  )
}
