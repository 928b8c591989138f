import { useLayoutEffect } from 'preact/hooks'
import { useRefresh } from '../platform/refresh.js'
import { t } from '../text/translate.js'
import { Dialog } from './Dialog.js'
import { Toasts } from './Toasts.js'

interface Question {
  title: string
  text: string
  /** The label of the button that confirms. */
  action: string
  /** The label of the other button, if it cancels nothing. */
  decline?: string
  /** The action destroys nothing. */
  harmless?: boolean
  /** A further button, which cancels and then runs its function. */
  instead?: [label: string, onClick: () => void]
}

let question: (Question & { answer: (confirmed: boolean) => void }) | undefined
let refresh: (() => void) | undefined

/** Asks before an action that cannot be undone. */
export function confirm(asked: Question): Promise<boolean> {
  question?.answer(false)
  return new Promise(resolve => {
    const answer = (confirmed: boolean) => {
      question = undefined
      refresh?.()
      resolve(confirmed)
    }
    question = { ...asked, answer }
    refresh?.()
  })
}

/** Shows what `toast` and `confirm` request. Render it once. */
export function Overlays() {
  refresh = useRefresh()
  const instead = question?.instead
  const cancel = () => question?.answer(false)
  useLayoutEffect(() => {
    // After the back button, a question would refer to a conversation that is no longer shown.
    addEventListener('popstate', cancel)
    return () => {
      removeEventListener('popstate', cancel)
    }
  }, [])
  return (
    <>
      {question && (
        <Dialog title={question.title} onClose={cancel}>
          <p>{question.text}</p>
          <div class="dialog-actions">
            <button autofocus onClick={cancel}>
              {question.decline ?? t('Cancel')}
            </button>
            {instead && (
              <button
                onClick={() => {
                  cancel()
                  instead[1]()
                }}
              >
                {instead[0]}
              </button>
            )}
            <button class={question.harmless ? 'primary' : 'primary danger'} onClick={() => question?.answer(true)}>
              {question.action}
            </button>
          </div>
        </Dialog>
      )}
      <Toasts />
    </>
  )
}
