import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Draft } from '../drafts/draft.js'
import { useRefresh } from '../platform/refresh.js'
import { describe } from '../text/errors.js'
import { formatLength } from '../text/format.js'
import { t } from '../text/translate.js'
import { Dialog, Icon } from '../ui/index.js'
import { record } from './recording.js'

/** Records while it is rendered. The result becomes an attachment of the draft, also if the user leaves. */
export function Recorder({ draft, onEnd }: { draft: Draft; onEnd: () => void }) {
  const stopping = useMemo(() => new AbortController(), [])
  const button = useRef<HTMLButtonElement>(null)
  const refresh = useRefresh()
  const [start, setStart] = useState<number>()
  const [problem, setProblem] = useState('')
  useLayoutEffect(() => {
    const ticks = setInterval(refresh, 250)
    const run = async () => {
      const file = await record(stopping.signal, () => {
        draft.isRecording = true
        setStart(performance.now())
      })
      if (file) draft.attach([file])
      if (!stopping.signal.aborted) onEnd()
    }
    button.current?.focus()
    void run()
      .catch((error: unknown) => {
        setProblem(describe(error))
      })
      .finally(() => (draft.isRecording = false))
    return () => {
      clearInterval(ticks)
      stopping.abort()
    }
  }, [])
  if (problem)
    return (
      <Dialog title={t('Cannot record')} onClose={onEnd}>
        <p role="alert">{problem}</p>
      </Dialog>
    )
  return (
    <div class="recorder">
      <span role="status">{start === undefined ? t('Waiting for the microphone…') : t('Recording…')}</span>
      {start !== undefined && <b role="timer">{formatLength((performance.now() - start) / 1000)}</b>}
      <button
        ref={button}
        type="button"
        class="icon-button primary danger"
        aria-label={t('Stop recording')}
        onClick={onEnd}
      >
        <Icon name="stop" />
      </button>
    </div>
  )
}
