import { CatbirdError, type Catbird, type Conversation } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { codeOf } from '../errors.js'
import { useAction } from '../hooks.js'
import { navigate, routeOf } from '../route.js'
import { useSession } from '../session.js'
import { useShell } from '../shell.js'
import { Form, VerbatimField } from '../ui/Form.js'
import { AccountsInput, Dialog } from '../ui/index.js'

const MAX_INVITED = 99
const MAX_NAME = 128
const list = new Intl.ListFormat('en')

/** Returns the typed names by DID. The error names all that are not accounts. */
async function resolveAll(me: Catbird, typed: string[]): Promise<Map<string, string>> {
  if (typed.length > MAX_INVITED)
    throw new Error(`Start with at most ${String(MAX_INVITED)} people, and add more later.`)
  const resolve = (name: string) =>
    me.resolve(name).catch((error: unknown) => {
      if (!['HandleNotFound', 'InvalidRequest'].includes(codeOf(error) ?? '')) throw error
      return ''
    })
  const pairs = await Promise.all(typed.map(async name => [await resolve(name), name] as const))
  const unknown = pairs.filter(([did]) => !did).map(([, name]) => `“${name}”`)
  if (unknown.length) throw new Error(`No account was found for ${list.format(unknown)}.`)
  return new Map(pairs)
}

interface Props {
  title: string
  label: string
  accounts: string[]
  start: (dids: string[]) => Promise<Conversation>
  children: ComponentChildren
}

function NewConversation({ title, label, accounts, start, children }: Props) {
  const { me } = useSession()
  const { hide } = useShell()
  async function submit(signal: AbortSignal) {
    const names = await resolveAll(me, accounts)
    const chat = await start([...names.keys()].filter(did => did !== me.did)).catch((cause: unknown) => {
      if (!(cause instanceof CatbirdError) || !cause.dids?.length) throw cause
      const missing = list.format(cause.dids.map(did => names.get(did) ?? did))
      throw new Error(`There is no device to invite for ${missing}. Ask them to sign in to Catbird first.`, { cause })
    })
    if (signal.aborted) return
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
      ? me.direct(did)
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
