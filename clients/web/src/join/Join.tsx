// What the visitor of an invitation link sees. Any site can open a link, so nothing is sent before a click.
import '../people/people.css'
import { Catbird, readJoinLink, type Identity, type JoinLink } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { Name } from '../people/Name.js'
import { navigate, routeOf, WAITING } from '../platform/route.js'
import type { Account } from '../session/account.js'
import { useSession } from '../session/session.js'
import { codeOf } from '../text/errors.js'
import { plain } from '../text/text.js'
import { Centered } from '../ui/Centered.js'
import { Form } from '../ui/Form.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { Avatar } from '../ui/index.js'
import { Screen } from '../ui/Screen.js'
import { useRequests } from './requests.js'

/** The secret of the link for which the user has already clicked, on a page that came before the app. */
let agreed: string | undefined

/** Call it when the user has signed in from a page that said what the link in the address asks for. */
export function agreeToAsk(): void {
  agreed = readJoinLink(location.hash)?.secret
}

export function GroupName({ name }: { name: string }) {
  return name ? (
    <b>
      “<bdi>{plain(name)}</bdi>”
    </b>
  ) : (
    <>a group</>
  )
}

/** Says what a link is for while no client is open. The host of a did:web must not learn the visitor's address. */
export function Introduction({ link, identity }: { link: JoinLink; identity: () => Promise<Identity> }) {
  const lookUp = async () =>
    link.creator.startsWith('did:plc:') ? (await identity()).handleOf?.(link.creator) : undefined
  const { value: handle } = useLoaded(lookUp, [link.creator])
  return (
    <p>
      With this link, you ask <b>{handle ?? 'its creator'}</b> to let you into <GroupName name={link.name} />.
    </p>
  )
}

function AskForm({
  link,
  ask,
  children,
}: {
  link: JoinLink
  ask: (signal: AbortSignal) => Promise<void>
  children: ComponentChildren
}) {
  const action = useAction()
  useEffect(() => {
    if (agreed === link.secret) action.run(ask)
  }, [])
  return (
    <Form action={action} label="Ask to join" onSubmit={ask}>
      {children}
    </Form>
  )
}

export function Join({ link, onBack }: { link: JoinLink; onBack: () => void }) {
  const { me } = useSession()
  const { own, reload } = useRequests()
  const hasAsked = own?.some(({ creator, name }) => creator === link.creator && name === link.name)
  async function ask(signal: AbortSignal) {
    agreed = undefined
    const convoId = await me.askToJoin(location.hash)
    reload()
    if (!signal.aborted) navigate(convoId ? routeOf(convoId) : WAITING)
  }
  return (
    <Centered title="Join a group" onBack={onBack}>
      <Avatar name={link.name} />
      {link.creator === me.did ? (
        <p>
          This is your link to <GroupName name={link.name} />. Send it to those who should join.
        </p>
      ) : (
        <AskForm link={link} ask={ask}>
          <p>
            With this link, you ask{' '}
            <b>
              <Name did={link.creator} />
            </b>{' '}
            to let you into <GroupName name={link.name} />.
          </p>
          <p class="muted">
            {hasAsked ? 'You have asked already.' : 'If you were let in already, this only opens the group.'}
          </p>
        </AskForm>
      )}
    </Centered>
  )
}

interface ScreenProps {
  link: JoinLink
  account: Account
  onAdmitted: () => void
  onSignOut: () => void
  /** What to show if the link does not admit to the service. */
  children: ComponentChildren
}

/** A private service refuses the account until it has asked with a link. */
export function JoinService({ link, account, onAdmitted, onSignOut, children }: ScreenProps) {
  const [isRefused, setRefused] = useState(false)
  async function ask() {
    try {
      await Catbird.askToJoin(await account.options(), location.hash)
      agreeToAsk()
      onAdmitted()
    } catch (error) {
      if (codeOf(error) !== 'AccountNotAllowed') throw error
      setRefused(true)
    }
  }
  if (isRefused) return <>{children}</>
  return (
    <Screen title="Join a group">
      <AskForm link={link} ask={ask}>
        <Introduction link={link} identity={async () => (await account.options()).identity} />
      </AskForm>
      <button onClick={onSignOut}>Sign out</button>
    </Screen>
  )
}
