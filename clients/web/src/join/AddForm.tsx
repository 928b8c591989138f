import type { Conversation, Departure } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { AccountsInput } from '../people/AccountsInput.js'
import { barredAmong } from '../people/removal.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { formatList } from '../text/format.js'
import { t } from '../text/translate.js'
import { useAction } from '../ui/hooks.js'
import { toast } from '../ui/index.js'
import { inviteTyped, wereMembers, wereRemoved } from './invite.js'
import { LinkDialog } from './LinkDialog.js'

/** Adds people to a group, by their handles or with a link. */
export function AddForm({ chat, note }: { chat: Conversation; note: ComponentChildren }) {
  const session = useSession()
  const { me, nameOf } = session
  const { show } = useShell()
  const [accounts, setAccounts] = useState<string[]>([])
  const { busy, run } = useAction(toast)
  const add = async () => {
    const added: string[] = []
    const refused = new Map<string, Departure>()
    const { foundAny, missing, reasons } = await inviteTyped(session, accounts, async wanted => {
      for (const departure of await barredAmong(chat, me.did, wanted)) refused.set(departure.did, departure)
      const dids = wanted.filter(did => !refused.has(did))
      added.push(...dids.filter(did => !chat.info.members.includes(did)))
      if (dids.length > 0) await chat.add(...dids)
    })
    if (!foundAny) throw new Error(reasons.join(' '))
    if (missing.length + added.length + refused.size === 0)
      throw new Error(accounts.length > 1 ? t('They are members already.') : t('This account is a member already.'))
    setAccounts(missing)
    if (missing.length > 0) show(<LinkDialog chat={chat} leftOut={reasons} />)
    const explain = [...refused.values()].every(({ by }) => by) ? wereRemoved : wereMembers
    if (refused.size > 0) toast(explain({ names: formatList([...refused.keys()].map(nameOf)), count: refused.size }))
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
      {note}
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
