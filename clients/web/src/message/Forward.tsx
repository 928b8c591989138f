import { mayPost, type Catbird, type Conversation, type MessageEntry } from '@catbird/client'
import { useState } from 'preact/hooks'
import { ChatFace, ChatName } from '../people/Person.js'
import { canWrite, isDeserted } from '../session/rights.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { titleOf } from '../session/titles.js'
import { codeOf } from '../text/errors.js'
import { explainFiles } from '../text/fileerrors.js'
import { t } from '../text/translate.js'
import { hasWords, MAX_QUERY_LENGTH } from '../text/words.js'
import { Form } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Dialog, toast } from '../ui/index.js'

const MAX_SHOWN = 50
const UNREADABLE = ['PictureUnreadable', 'VideoUnreadable']
const noneChosen = () => t('Choose a conversation.')

/** Resolves when the forwarded message is in the outbox, from where it is also sent after an outage. */
const queueForward = (
  from: Conversation,
  id: string,
  to: Conversation,
  options: { file?: number; keepMetadata: boolean },
) =>
  new Promise<unknown>((resolve, reject) => {
    from
      .forward(id, to, {
        ...options,
        onStored: () => {
          resolve(undefined)
        },
      })
      .then(resolve, reject)
  })

/** Returns the newest successor of a conversation, which may be replaced while the dialog is open. */
function latest(me: Catbird, chat: Conversation): Conversation {
  const successor = me.conversations().find(({ id }) => id === chat.info.replacedBy)
  return successor ? latest(me, successor) : chat
}

/** Asks where to forward a message. With `file`, it forwards only the file at that index. */
export function ForwardDialog({ from, entry, file }: { from: Conversation; entry: MessageEntry; file?: number }) {
  const session = useSession()
  const { hide } = useShell()
  const [query, setQuery] = useState('')
  const [chosen, setChosen] = useState<Conversation[]>([])
  // Whether to forward files unchanged. It is undefined until a file's metadata has turned out to be unremovable.
  const [asFile, setAsFile] = useState<boolean>()
  const action = useAction()
  const title = ({ info }: Conversation) => titleOf(info, session)
  const wanted = query.trim().replace(/^@/, '')
  // The order is fixed, so that a new message does not move a row under the pointer.
  const [all] = useState(() =>
    session.me.inbox().filter(({ info }) => canWrite(info) && mayPost(info, session.me.did) && !isDeserted(info)),
  )
  const found = all.filter(chat => hasWords(title(chat), wanted)).slice(0, MAX_SHOWN)
  const drop = (chat: Conversation) => {
    setChosen(before => before.filter(other => other !== chat))
  }
  async function submit(signal: AbortSignal) {
    const [first] = chosen
    if (!first) throw new Error(noneChosen())
    for (const chat of chosen) {
      if (signal.aborted) return
      const to = latest(session.me, chat)
      if (!canWrite(to.info) || !mayPost(to.info, session.me.did))
        throw new Error(t('Not forwarded to {name}. You can no longer write there.', { name: title(chat) }))
      await queueForward(from, entry.id, to, { file, keepMetadata: asFile === true }).catch((cause: unknown) => {
        if (UNREADABLE.includes(codeOf(cause) ?? '')) {
          setAsFile(false)
          throw new Error(
            t(
              'This browser cannot remove where and when a picture or video was taken. To forward it with those details, choose “Send as file”.',
            ),
            { cause },
          )
        }
        const reason = explainFiles(
          cause,
          entry.files.filter((_, index) => index === (file ?? index)),
        )
        throw new Error(t('Not forwarded to {name}. {reason}', { name: title(chat), reason }), {
          cause,
        })
      })
      drop(chat) // A retry must not forward to this conversation again.
    }
    if (!signal.aborted) hide()
    toast(
      chosen.length > 1
        ? t('Forwarded to {count, plural, one {# conversation} other {# conversations}}.', { count: chosen.length })
        : t('Forwarded to {name}.', { name: title(first) }),
    )
  }
  return (
    <Dialog title={t('Forward to')} onClose={hide}>
      <Form
        action={chosen.length > 0 && action.error === noneChosen() ? { ...action, error: '' } : action}
        label={t('Forward')}
        onSubmit={submit}
      >
        {entry.expiresAt && (
          <p class="muted">{t('This message disappears. A copy stays, unless its conversation has a timer.')}</p>
        )}
        <input
          type="search"
          aria-label={t('Find a conversation')}
          placeholder={t('Search')}
          maxLength={MAX_QUERY_LENGTH}
          value={query}
          onInput={event => {
            setQuery(event.currentTarget.value)
          }}
        />
        <div class="forward-targets" role="group" aria-label={t('Recipients')}>
          {all
            .filter(chat => found.includes(chat) || chosen.includes(chat))
            .map(chat => (
              <label key={chat.id}>
                <ChatFace info={chat.info} />
                <ChatName info={chat.info} />
                <input
                  type="checkbox"
                  checked={chosen.includes(chat)}
                  onChange={event => {
                    if (event.currentTarget.checked) setChosen([...chosen, chat])
                    else drop(chat)
                  }}
                />
              </label>
            ))}
          {found.length === 0 && <p class="muted">{t('No conversation was found.')}</p>}
        </div>
        {asFile !== undefined && (
          <label class="check">
            <input
              type="checkbox"
              checked={asFile}
              onChange={event => {
                setAsFile(event.currentTarget.checked)
              }}
            />
            {t('Send as file')}
          </label>
        )}
      </Form>
    </Dialog>
  )
}
