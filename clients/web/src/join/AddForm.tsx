import type { Conversation } from '@catbird/client'
import { useState } from 'preact/hooks'
import { AccountsInput } from '../people/AccountsInput.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { t } from '../text/translate.js'
import { useAction } from '../ui/hooks.js'
import { toast } from '../ui/index.js'
import { inviteTyped } from './invite.js'
import { LinkDialog } from './LinkDialog.js'

/** Adds people to a group, by their handles or with a link. */
export function AddForm({ chat }: { chat: Conversation }) {
  const { me } = useSession()
  const { show } = useShell()
  const [accounts, setAccounts] = useState<string[]>([])
  const { busy, run } = useAction(toast)
  const add = async () => {
    const added: string[] = []
    const { foundAny, missing, reasons } = await inviteTyped(me, accounts, dids => {
      added.push(...dids.filter(did => !chat.info.members.includes(did)))
      return chat.add(...dids)
    })
    if (!foundAny) throw new Error(reasons.join(' '))
    if (missing.length + added.length === 0)
      throw new Error(accounts.length > 1 ? t('They are members already.') : t('This account is a member already.'))
    setAccounts(missing)
    if (missing.length > 0) show(<LinkDialog chat={chat} leftOut={reasons} />)
  }
  return (
    <>
      <form
        class="details-add"
        onSubmit={event => {
          event.preventDefault()
          if (accounts.length > 0) run(add)
        }}
      >
        <AccountsInput label={t('Add people')} value={accounts} members={chat.info.members} onChange={setAccounts} />
        <button aria-disabled={busy || accounts.length === 0}>{t('Add')}</button>
      </form>
      <button
        onClick={() => {
          show(<LinkDialog chat={chat} />)
        }}
      >
        {t('Invite with a link')}
      </button>
    </>
  )
}
