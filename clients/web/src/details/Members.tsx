import type { Catbird, Conversation } from '@catbird/client'
import { useEffect, useRef, useState } from 'preact/hooks'
import { AddForm } from '../join/AddForm.js'
import { mindsDelivery } from '../message/Copies.js'
import { byName, findPeople } from '../people/find.js'
import { SearchField, SHORT_LIST } from '../people/PeopleSearch.js'
import { Face, Who } from '../people/Person.js'
import { PersonDialog } from '../people/PersonDialog.js'
import { mayRemove, removeMember } from '../people/removal.js'
import { SafetyDialog } from '../people/SafetyDialog.js'
import { navigate, routeOf } from '../platform/route.js'
import { askToBlock, openDirect } from '../session/block.js'
import { canWrite, isAbandoned, isMember, may, mayGovern } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { countMembers } from '../text/format.js'
import { t } from '../text/translate.js'
import { PENDING } from '../text/unknown.js'
import { useLoaded } from '../ui/hooks.js'
import { Icon, toast } from '../ui/index.js'
import { Menu, MenuItem } from '../ui/Menu.js'
import { WhatTheyRead } from './UnsharedPins.js'

/** A list with more members than this starts collapsed, because it would push the group's controls down. */
const WHOLE_LIST = 30
/** No event reports that somebody has accepted an invitation, so an open list polls at this interval. */
const INVITEES_MS = 30_000

/** Waits for the lookups of `dids`. The client runs lookups in order, so the final one ends after all the others. */
async function awaitNames(me: Catbird, dids: string[]): Promise<true> {
  await Promise.allSettled(dids.map(did => me.person(did)))
  await Promise.allSettled([me.person(me.did, { refresh: true })])
  return true
}

export function Members({ chat }: { chat: Conversation }) {
  const session = useSession()
  const { me, shortNameOf, handleOf } = session
  const { show } = useShell()
  const info = useInfo(chat)
  const [shown, setShown] = useState(info.members.length > WHOLE_LIST ? SHORT_LIST : WHOLE_LIST)
  const [query, setQuery] = useState('')
  const [menu, setMenu] = useState<{ did: string; anchor: Element }>()
  const [compared, setCompared] = useState<string>()
  const [blocked, setBlocked] = useState<string[]>([])
  const [invitees, setInvitees] = useState<string[]>([])
  const heading = useRef<HTMLHeadingElement>(null) // The heading gets the focus when a row is removed.
  useEffect(() => {
    // Offline, the menu shows “Block” even for blocked accounts, which does no harm.
    me.blocks().then(setBlocked, () => undefined)
  }, [me])
  useEffect(() => {
    const load = () => void chat.invitees().then(setInvitees, () => undefined)
    load()
    const timer = setInterval(load, INVITEES_MS)
    return () => {
      clearInterval(timer)
    }
  }, [chat, info.members, menu?.did])

  const all = [...new Set([...info.members, ...(info.directWith ? [info.directWith] : [])])]
  const rank = (did: string) => (did === me.did ? 0 : info.admins.includes(did) ? 1 : 2)
  const members = byName(all, session).sort((a, b) => rank(a) - rank(b))
  const wanted = query.trim()
  const showsReach = mindsDelivery(info, me.did) || isAbandoned(info)
  const badgesOf = (did: string) =>
    [
      did === me.did && t('You'),
      info.admins.includes(did) && t('Admin'),
      did !== me.did && invitees.includes(did) && t('Invited'),
      info.unconfirmed?.members.includes(did) && t('Unconfirmed'),
      showsReach && info.unreachable?.includes(did) && t('No device'),
      blocked.includes(did) && t('Blocked'),
      !info.members.includes(did) && t('Left'),
    ].filter(Boolean)
  const found = findPeople(members, wanted, session, did => badgesOf(did).join(' '))
  const { value: hasNames } = useLoaded(async () => wanted !== '' && awaitNames(me, members), [wanted === ''])
  const hasMenu = (did: string) => did !== me.did || (mayGovern(info, did) && info.admins.length > 1)
  return (
    <section class="details-section" aria-label={t('Members')}>
      <h3 ref={heading} tabIndex={-1}>
        {isMember(info) ? countMembers(info.members.length) : t('Members when it ended')}
      </h3>
      {(members.length > SHORT_LIST || query) && (
        <SearchField label={t('Find a member')} value={query} onChange={setQuery} />
      )}
      {wanted && found.length === 0 && (
        <p class="muted" role="status">
          {!hasNames || members.some(did => handleOf(did) === PENDING) ? t('Searching…') : t('No member was found.')}
        </p>
      )}
      <ul class="members">
        {found.slice(0, shown).map(did => (
          <li key={did}>
            <div
              class="member"
              onClick={() => {
                if (did !== me.did && !info.direct) show(<PersonDialog chat={chat} did={did} />)
              }}
            >
              <Face did={did} />
              <Who did={did} stacked />
            </div>
            {badgesOf(did).map(badge => (
              <small key={badge} class="member-badge">
                {badge}
              </small>
            ))}
            {hasMenu(did) && (
              <button
                class="icon-button"
                aria-label={t('Actions for {name}', { name: shortNameOf(did) })}
                aria-haspopup="menu"
                onClick={event => {
                  setMenu({ did, anchor: event.currentTarget })
                }}
              >
                <Icon name="more" />
              </button>
            )}
          </li>
        ))}
      </ul>
      {found.length > shown && (
        <button
          onClick={() => {
            setShown(shown * 4)
          }}
        >
          {t('Show more members')}
        </button>
      )}
      {may(info, me.did, 'add') && <AddForm chat={chat} note={info.history && <WhatTheyRead chat={chat} />} />}
      {menu && (
        <Menu
          label={t('Actions for {name}', { name: shortNameOf(menu.did) })}
          anchor={menu.anchor}
          onClose={() => {
            setMenu(undefined)
          }}
        >
          <MemberItems
            chat={chat}
            did={menu.did}
            isInvited={invitees.includes(menu.did)}
            blocked={blocked}
            onBlocked={setBlocked}
            onCompare={setCompared}
            onRemove={() => heading.current?.focus()}
          />
        </Menu>
      )}
      {compared && (
        <SafetyDialog
          chat={chat}
          did={compared}
          onClose={() => {
            setCompared(undefined)
          }}
        />
      )}
    </section>
  )
}

interface ItemsProps {
  chat: Conversation
  did: string
  /** Only somebody who has accepted can become an admin. */
  isInvited: boolean
  blocked: string[]
  onBlocked: (blocked: string[]) => void
  onCompare: (did: string) => void
  onRemove: () => void
}

function MemberItems({ chat, did, isInvited, blocked, onBlocked, onCompare, onRemove }: ItemsProps) {
  const session = useSession()
  const { me } = session
  const { info } = chat
  const [isOther, isAdmin, isBlocked] = [did !== me.did, info.admins.includes(did), blocked.includes(did)]
  const start = (action: () => Promise<void>) => () => void action().catch(toast)
  const message = async () => {
    const direct = await openDirect(me, did)
    if (direct) navigate(routeOf(direct.id))
  }
  const remove = () => removeMember(session, chat, did, onRemove)
  const share = async () => {
    const isShared = await chat.shareHistory([did])
    toast(
      isShared ? t('The earlier messages are shared.') : t('This device has no earlier messages that it can share.'),
    )
  }
  const block = async () => {
    if (await askToBlock(session, chat, did)) onBlocked([...blocked, did])
  }
  const unblock = async () => {
    await me.unblock(did)
    onBlocked(blocked.filter(other => other !== did))
  }
  return (
    <>
      {isOther && !info.direct && (
        <MenuItem icon="chat" onClick={start(message)}>
          {t('Send a message')}
        </MenuItem>
      )}
      {isOther && canWrite(info) && (
        <MenuItem
          icon="lock"
          onClick={() => {
            onCompare(did)
          }}
        >
          {t('Safety number')}
        </MenuItem>
      )}
      {mayGovern(info, me.did) && (isAdmin || !isInvited) && (
        <MenuItem icon="group" onClick={start(() => (isAdmin ? chat.dismiss(did) : chat.appoint(did)))}>
          {isAdmin ? t('Dismiss as admin') : t('Make admin')}
        </MenuItem>
      )}
      {isOther && info.history && mayGovern(info, me.did) && (
        <MenuItem icon="forward" onClick={start(share)}>
          {t('Share earlier messages')}
        </MenuItem>
      )}
      {isOther && (mayRemove(chat, me.did, did) || (isAdmin && isAbandoned(info))) && (
        <MenuItem icon="close" danger onClick={start(remove)}>
          {t('Remove from group')}
        </MenuItem>
      )}
      {isOther && (
        <MenuItem icon="block" danger={!isBlocked} onClick={start(isBlocked ? unblock : block)}>
          {isBlocked ? t('Unblock') : t('Block')}
        </MenuItem>
      )}
    </>
  )
}
