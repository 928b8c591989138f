import { readJoinLink, routeInLink, type Conversation } from '@catbird/client'
import { useState } from 'preact/hooks'
import { inviteTyped, MAX_FOUNDERS } from '../join/invite.js'
import { LinkDialog } from '../join/LinkDialog.js'
import { AccountsInput } from '../people/AccountsInput.js'
import { completeName, Suggestions } from '../people/Suggestions.js'
import { navigate, routeOf } from '../platform/route.js'
import { openDirect } from '../session/block.js'
import { resolveTyped } from '../session/resolve.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { cannotInvite, codeOf } from '../text/errors.js'
import { explainIncomplete, isIncomplete } from '../text/ownlinks.js'
import { t } from '../text/translate.js'
import { Form, VerbatimField } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Dialog } from '../ui/index.js'
import { HistorySwitch } from './History.js'

const MAX_NAME = 128

export function NewDirect() {
  const session = useSession()
  const { me } = session
  const { hide } = useShell()
  const [typed, setTyped] = useState('')
  async function routeFor(account: string): Promise<string | undefined> {
    // An iPhone opens links in Safari, so people paste them into the app on the Home Screen.
    if (readJoinLink(account)) return routeInLink(account)
    if (isIncomplete(account)) throw new Error(explainIncomplete())
    const did = await resolveTyped(me, completeName(session, account))
    if (did === me.did) throw new Error(t('That is you. For notes to yourself, create a group without people.'))
    const chat = await openDirect(me, did).catch((cause: unknown) => {
      throw codeOf(cause) === 'NoKeyPackages' ? new Error(cannotInvite(account), { cause }) : cause
    })
    return chat && routeOf(chat.id)
  }
  async function submit(signal: AbortSignal) {
    const route = await routeFor(typed.trim())
    if (!route || signal.aborted) return
    hide()
    navigate(route)
  }
  return (
    <Dialog title={t('New chat')} onClose={hide}>
      <Form action={useAction()} label={readJoinLink(typed) ? t('Open link') : t('Start chat')} onSubmit={submit}>
        <VerbatimField
          label={t('Handle')}
          placeholder={t('name.bsky.social, or a link')}
          value={typed}
          onChange={setTyped}
        />
        <Suggestions typed={typed} onPick={setTyped} />
      </Form>
    </Dialog>
  )
}

export function NewGroup() {
  const session = useSession()
  const { me } = session
  const { hide, show } = useShell()
  const action = useAction()
  const [name, setName] = useState('')
  const [accounts, setAccounts] = useState<string[]>([])
  const [history, setHistory] = useState(true)
  async function submit(signal: AbortSignal, withLink = false) {
    let chat: Conversation | undefined
    const create = async (members: string[]) => (chat = await me.create({ name: name.trim(), members, history }))
    // The timeline has no line for the founding members, so a line about the rest would suggest that only they were
    // added. If not everybody can be a founder, the group therefore starts empty.
    const fits = accounts.length <= MAX_FOUNDERS
    const invite = async (dids: string[]) => (!chat && fits ? create(dids) : (chat ?? (await create([]))).add(...dids))
    const { foundAny, reasons } = await inviteTyped(session, accounts, invite, fits ? MAX_FOUNDERS : undefined)
    if (!foundAny && reasons.length > 0) throw new Error(reasons.join(' '))
    const created = chat ?? (await create([]))
    if (signal.aborted) return
    if (withLink || reasons.length > 0) show(<LinkDialog chat={created} leftOut={reasons} />)
    else hide()
    navigate(routeOf(created.id))
  }
  const withLink = (
    <button
      type="button"
      aria-disabled={action.busy}
      onClick={() => {
        action.run(signal => submit(signal, true))
      }}
    >
      {t('Create with a link')}
    </button>
  )
  return (
    <Dialog title={t('New group')} onClose={hide}>
      <Form action={action} label={t('Create group')} other={withLink} onSubmit={submit}>
        <label class="field">
          {t('Name')}
          <input
            dir="auto"
            value={name}
            maxlength={MAX_NAME}
            autocomplete="off"
            onInput={event => {
              setName(event.currentTarget.value)
            }}
          />
        </label>
        <AccountsInput value={accounts} onChange={setAccounts} />
        <HistorySwitch isOn={history} onChange={setHistory} />
        <small>
          {t('You are the group’s admin. With a link, people ask to join, even if they have no account yet.')}
        </small>
      </Form>
    </Dialog>
  )
}
