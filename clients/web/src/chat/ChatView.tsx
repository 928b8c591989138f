import { mayPost, type Conversation, type ConversationInfo } from '@catbird/client'
import { useMemo, useState } from 'preact/hooks'
import { Composer } from '../composer/Composer.js'
import { loadDetails } from '../details/load.js'
import { ChatFace, Handle } from '../people/Person.js'
import { routeOf } from '../platform/route.js'
import { ChatSearch } from '../search/ChatSearch.js'
import { askToBlock } from '../session/block.js'
import { useRemoval } from '../session/offline.js'
import { canWrite, isCatchingUp, isDeserted, isInvitation, isMember, isOpen } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { shortTitleOf } from '../session/titles.js'
import { countMembers } from '../text/format.js'
import { t } from '../text/translate.js'
import { useJumps } from '../timeline/jumps.js'
import { Timeline } from '../timeline/Timeline.js'
import { Viewport } from '../timeline/viewport.js'
import { Icon, toast } from '../ui/index.js'
import { PartDialog } from '../ui/Part.js'
import { Activity } from './Activity.js'
import { AloneBar, ClosedBar, UnprotectedBar, Unsent } from './Bars.js'
import { ChatMenu } from './ChatMenu.js'
import { DeliveryBar } from './Delivery.js'
import { NoDeviceBar } from './NoDevice.js'
import { Pins } from './Pins.js'
import { AddedBar, InvitationBar, TimerBar, UnconfirmedBar } from './Questions.js'
import { RequestsBar } from './RequestsBar.js'
import { ShareBar } from './ShareBar.js'

interface Props {
  chat: Conversation
  onBack: () => void
}

function subtitleOf(info: ConversationInfo, hasName: boolean): string {
  if (!isMember(info)) return t('Ended')
  if (!info.accepted && !info.acceptedElsewhere)
    return info.direct ? t('Invitation') : `${t('Invitation')} · ${countMembers(info.members.length)}`
  if (!info.direct) return countMembers(info.members.length)
  return hasName ? '' : t('Direct chat') // A name is shown with its handle, which takes the subtitle's place.
}

/** One conversation. Give it the conversation's id as its key. Below a width of 45rem, it shows a back button. */
export function ChatView({ chat, onBack }: Props) {
  const session = useSession()
  const info = useInfo(chat)
  const removal = useRemoval()
  const viewport = useMemo(() => new Viewport(chat), [chat])
  const [showsDetails, setShowsDetails] = useState(false)
  const title = shortTitleOf(info, session)
  const [searching, setSearching] = useState(false)
  const [isBlocking, setBlocking] = useState(false)
  useJumps(chat, viewport)
  const alone = canWrite(info) && info.status === 'active' && isDeserted(info)
  const writable = canWrite(info) && !alone
  const posts = writable && mayPost(info, session.me.did)
  const { directWith, unconfirmed } = info
  const hasName = directWith !== undefined && session.personOf(directWith).displayName !== undefined
  const subtitle = subtitleOf(info, hasName)

  // Leaving waits for the server, and the user may have opened another conversation by then.
  const onLeft = () => {
    if (location.hash === routeOf(chat.id)) onBack()
  }
  // A block ends the conversation a moment before the view closes. No bar needs to say so.
  const block = async (did: string) => {
    setBlocking(true)
    if (await askToBlock(session, chat, did).catch(toast)) onLeft()
    else setBlocking(false)
  }
  const toggleSearch = () => {
    setSearching(!searching)
    viewport.unmark()
  }
  const openDetails = () => {
    setShowsDetails(true)
  }
  const closeDetails = () => {
    setShowsDetails(false)
  }
  return (
    <section class="chat" aria-label={title}>
      <header class="chat-header">
        <button class="icon-button chat-back" aria-label={t('Back')} onClick={onBack}>
          <Icon name="back" />
        </button>
        <div class="chat-subject">
          <ChatFace info={info} />
          <div class="chat-title">
            <h2 class={directWith && !hasName ? 'account' : 'ellipsis'} tabIndex={-1} dir="auto">
              {title}
            </h2>
            <small>
              <Handle did={directWith} />
              {hasName && subtitle && ' · '}
              {subtitle}
            </small>
          </div>
          <button class="cover" aria-label={t('Details')} title={t('Details')} onClick={openDetails} />
        </div>
        <button
          class="icon-button"
          aria-label={t('Search')}
          title={t('Search')}
          aria-expanded={searching}
          onClick={toggleSearch}
        >
          <Icon name="search" />
        </button>
        <ChatMenu chat={chat} onDetails={openDetails} onArchived={onLeft} onBlock={block} />
      </header>
      {searching && <ChatSearch chat={chat} onClose={toggleSearch} />}
      <Pins chat={chat} />
      <Timeline chat={chat} viewport={viewport} />
      <Activity chat={chat} />
      {isOpen(info) && !alone && unconfirmed && <UnconfirmedBar chat={chat} unconfirmed={unconfirmed} />}
      {writable && <RequestsBar chat={chat} />}
      {writable && <AddedBar chat={chat} onLeft={onLeft} />}
      {writable && <TimerBar chat={chat} />}
      {writable && <ShareBar chat={chat} />}
      {writable && <DeliveryBar chat={chat} />}
      {writable && <NoDeviceBar chat={chat} />}
      {!posts && <Unsent chat={chat} />}
      {removal || isCatchingUp(info) ? null : posts ? (
        <Composer chat={chat} viewport={viewport} />
      ) : writable ? (
        <p class="read-only">{t('Only admins write here. You can react and vote.')}</p>
      ) : alone && directWith ? (
        <AloneBar did={directWith} />
      ) : isInvitation(info) ? (
        <InvitationBar chat={chat} onDeclined={onLeft} />
      ) : isOpen(info) ? (
        <UnprotectedBar />
      ) : (
        !isBlocking && <ClosedBar chat={chat} />
      )}
      {showsDetails && (
        <PartDialog load={loadDetails} onClose={closeDetails}>
          {({ Details }) => <Details chat={chat} onLeft={onLeft} onClose={closeDetails} />}
        </PartDialog>
      )}
    </section>
  )
}
