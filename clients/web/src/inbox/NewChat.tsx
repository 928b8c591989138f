import { CatbirdError, type Conversation } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { resolveAll } from '../resolve.js'
import { openDirect } from '../chat/block.js'
import { cannotInvite } from '../errors.js'
import { useAction } from '../hooks.js'
import { navigate, routeOf } from '../route.js'
import { useSession } from '../session.js'
import { useShell } from '../shell.js'
import { Form, VerbatimField } from '../ui/Form.js'
import { AccountsInput, Dialog } from '../ui/index.js'

const MAX_NAME = 128
const list = new Intl.ListFormat('en')

interface Props {
  title: string
  label: string
  accounts: string[]
  start: (dids: string[]) => Promise<Conversation | undefined>
  children: ComponentChildren
}

function NewConversation({ title, label, accounts, start, children }: Props) {
  const { me } = useSession()
  const { hide } = useShell()
  async function submit(signal: AbortSignal) {
    const names = await resolveAll(me, accounts)
    const chat = await start([...names.keys()].filter(did => did !== me.did)).catch((cause: unknown) => {
      if (!(cause instanceof CatbirdError) || !cause.dids?.length) throw cause
      const missing = list.format(cause.dids.map(did => names.get(did) ?? 'one of them'))
      throw new Error(cannotInvite(missing), { cause })
    })
    if (!chat || signal.aborted) return
    hide()
    navigate(routeOf(chat.id))
  }
  return (
    <Dialog title={title} onClose={hide}>
      <Form action={useAction()} label={label} onSubmit={submit}>
        {children}
      </Form>
    </Dialog>
  )
}

export function NewDirect() {
  const { me } = useSession()
  const [handle, setHandle] = useState('')
  const start = ([did]: string[]) =>
    did
      ? openDirect(me, did)
      : Promise.reject(new Error('That is you. For notes to yourself, create a group without people.'))
  return (
    <NewConversation title="New chat" label="Start chat" accounts={[handle.trim()]} start={start}>
      <VerbatimField label="Handle" placeholder="name.bsky.social" value={handle} onChange={setHandle} />
    </NewConversation>
  )
}

export function NewGroup() {
  const { me } = useSession()
  const [name, setName] = useState('')
  const [accounts, setAccounts] = useState<string[]>([])
  const start = (members: string[]) => me.create({ name: name.trim(), members })
  return (
    <NewConversation title="New group" label="Create group" accounts={accounts} start={start}>
      <label class="field">
        Name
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
      <small>You are the group’s admin, and can add more people later.</small>
    </NewConversation>
  )
}
