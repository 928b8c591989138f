import { useState } from 'preact/hooks'
import { usePeopleSearch } from '../people/PeopleSearch.js'
import { resolveTyped } from '../session/resolve.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { Form, Problem, VerbatimField } from '../ui/Form.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { Avatar, Dialog } from '../ui/index.js'

const PAGE = 50

/** The blocked accounts, and a form to block another. */
export function Blocked() {
  const { me, nameOf } = useSession()
  const { hide } = useShell()
  const [handle, setHandle] = useState('')
  const [limit, setLimit] = useState(PAGE)
  const { value: dids, error, reload } = useLoaded(() => me.blocks(), [me])
  const { found, field } = usePeopleSearch(dids ?? [])
  const action = useAction()
  async function block() {
    const did = await resolveTyped(me, handle)
    if (did === me.did) throw new Error(t('You cannot block yourself.'))
    await me.block(did)
    setHandle('')
    reload()
  }
  return (
    <Dialog title={t('Blocked accounts')} onClose={hide}>
      <p class="muted">
        {t('They cannot invite you, and your direct chat ends. You still see their messages in groups that you share.')}
      </p>
      {field}
      <ul class="card" aria-label={t('Blocked accounts')}>
        {!dids?.length && <li class="muted">{dids ? t('You have not blocked anybody.') : t('Loading…')}</li>}
        {found.slice(0, limit).map(did => (
          <li key={did}>
            <Avatar name={nameOf(did)} />
            <div>
              <strong>{nameOf(did)}</strong>
            </div>
            <button
              aria-label={t('Unblock {name}', { name: nameOf(did) })}
              onClick={() => {
                action.run(() => me.unblock(did).then(reload))
              }}
            >
              {t('Unblock')}
            </button>
          </li>
        ))}
      </ul>
      {found.length > limit && (
        <button
          onClick={() => {
            setLimit(limit + PAGE)
          }}
        >
          {t('Show more')}
        </button>
      )}
      <Problem text={error} />
      <Form action={action} label={t('Block')} onSubmit={block}>
        <VerbatimField
          label={t('Handle to block')}
          placeholder={t('name.bsky.social')}
          value={handle}
          onChange={setHandle}
        />
      </Form>
    </Dialog>
  )
}
