import { MAX_POLL_LINE, MAX_POLL_OPTIONS, newPoll, type Conversation } from '@catbird/client'
import { useLayoutEffect } from 'preact/hooks'
import { draftOf } from '../drafts/draft.js'
import { EMPTY_POLL } from '../drafts/poll.js'
import { useRefresh } from '../platform/refresh.js'
import { useSession } from '../session/session.js'
import { dateLocale, t } from '../text/translate.js'
import { Form } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Dialog } from '../ui/index.js'
import { isComposing } from './keys.js'

/** Formats a date as a poll's answer. The text has no time zone, so every member sees the same date and time. */
const wordDate = (day: string, time: string) =>
  new Intl.DateTimeFormat(dateLocale(), {
    ...{ timeZone: 'UTC', weekday: 'short', day: 'numeric', month: 'short', year: 'numeric' },
    ...(time && { hour: 'numeric', minute: '2-digit' }),
  }).format(new Date(`${day}T${time || '00:00'}Z`))

export function PollForm({ chat, onSent, onClose }: { chat: Conversation; onSent: () => void; onClose: () => void }) {
  const draft = draftOf(chat, useSession().me)
  const refresh = useRefresh()
  useLayoutEffect(() => draft.subscribe(refresh), [draft])
  const form = draft.poll ?? EMPTY_POLL
  const action = useAction()
  const { question, options, several, day, time } = form
  const set = (change: Partial<typeof form>) => {
    const next = { ...form, ...change }
    if (next.options.length < MAX_POLL_OPTIONS && next.options.at(-1)) next.options = [...next.options, '']
    draft.writePoll(next)
  }
  const free = options.findIndex(option => !option.trim())
  const addDate = () => {
    const date = wordDate(day, time)
    if (!options.includes(date)) set({ options: options.with(free, date), day: '' })
  }
  const toDraft = () => {
    try {
      const picked = day && !options.includes(wordDate(day, time)) ? [wordDate(day, time)] : []
      return newPoll({ question, options: [...options, ...picked], single: !several })
    } catch (cause) {
      throw new Error(t('Enter a question and at least two answers. No two answers may be the same.'), { cause })
    }
  }
  const submit = async () => {
    await new Promise<void>((onStored, reject) => {
      chat.post(toDraft(), { onStored }).catch(reject)
    })
    draft.writePoll(undefined)
    onClose()
    onSent()
  }
  // Enter would send a poll that is half written, and an open poll cannot be edited.
  const toNextField = (event: KeyboardEvent & { currentTarget: HTMLInputElement }) => {
    if (event.key !== 'Enter' || isComposing(event)) return
    event.preventDefault()
    const fields = [...(event.currentTarget.form?.querySelectorAll<HTMLElement>('input, button') ?? [])]
    fields[fields.indexOf(event.currentTarget) + 1]?.focus()
  }
  const field = (label: string, value: string, change: (value: string) => Partial<typeof form>, more = {}) => (
    <label class="field">
      {label}
      <input
        dir="auto"
        maxLength={MAX_POLL_LINE}
        value={value}
        onKeyDown={toNextField}
        onInput={event => {
          set(change(event.currentTarget.value))
        }}
        {...more}
      />
    </label>
  )
  return (
    <Dialog title={t('New poll')} onClose={onClose}>
      <Form action={action} label={t('Send poll')} onSubmit={submit}>
        {field(t('Question'), question, question => ({ question }))}
        {options.map((option, i) =>
          field(t('Answer {number}', { number: i + 1 }), option, text => ({ options: options.with(i, text) })),
        )}
        <div class="poll-date">
          {field(t('Date'), day, day => ({ day }), { type: 'date', max: '9999-12-31' })}
          {field(t('Time (optional)'), time, time => ({ time }), { type: 'time' })}
          <button type="button" disabled={!day || free < 0} onClick={addDate}>
            {t('Add date as an answer')}
          </button>
        </div>
        <label class="check">
          <input
            type="checkbox"
            checked={several}
            onChange={() => {
              set({ several: !several })
            }}
          />
          {t('Allow several answers')}
        </label>
        <small>{t('Everybody in the conversation sees who chose what.')}</small>
      </Form>
    </Dialog>
  )
}
