import type { Conversation, Permission, Policy } from '@catbird/client'
import { useState } from 'preact/hooks'
import { TimerField } from '../composer/Timer.js'
import { FileSpace } from '../media/FileSpace.js'
import { Words } from '../message/Words.js'
import { ChatFace, Handle } from '../people/Person.js'
import { showResult } from '../session/jump.js'
import { canWrite, isDeserted, isInvitation, isMember, may, mayGovern } from '../session/rights.js'
import { useInfo, useSession } from '../session/session.js'
import { shortTitleOf } from '../session/titles.js'
import { plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { useAction } from '../ui/hooks.js'
import { confirm, Dialog, Icon, toast } from '../ui/index.js'
import { Announcements } from './Announcements.js'
import { History } from './History.js'
import { LeaveDialog } from './LeaveDialog.js'
import { Members } from './Members.js'
import { ProfileDialog } from './ProfileDialog.js'
import { Requests } from './Requests.js'
import { SharedDialog } from './SharedDialog.js'

const policies = (): [keyof Policy, string][] => [
  ['add', t('Who can add people')],
  ['remove', t('Who can remove people')],
  ['profile', t('Who can edit the group')],
]

export function Details({ chat, onLeft, onClose }: { chat: Conversation; onLeft: () => void; onClose: () => void }) {
  const session = useSession()
  const info = useInfo(chat)
  const [editing, setEditing] = useState(false)
  const [leaving, setLeaving] = useState(false)
  const { busy, run } = useAction(toast)
  const title = shortTitleOf(info, session)
  const clear = async () => {
    const text = t('The messages are erased from this device. Other devices and members keep theirs.')
    if (!(await confirm({ title: t('Clear the history?'), text, action: t('Clear') }))) return
    await chat.clearHistory()
    onClose()
  }
  const hasEnded = !isMember(info) || isDeserted(info)
  const forget = async () => {
    const text = t('Its messages and files are erased from this device. Other devices and members keep theirs.')
    if (!(await confirm({ title: t('Delete this conversation?'), text, action: t('Delete') }))) return
    if (chat.info.status !== 'removed') await chat.leave()
    await chat.forget()
    onLeft()
  }
  return (
    <Dialog title={t('Details')} onClose={onClose} focusField={false}>
      <div class="details-profile">
        <ChatFace info={info} />
        <h3 dir="auto">{title}</h3>
        <Handle did={info.directWith} />
        {info.description && (
          <p class="muted" dir="auto">
            {info.accepted ? <Words text={info.description} /> : plain(info.description)}
          </p>
        )}
        {may(info, session.me.did, 'profile') && (
          <button
            onClick={() => {
              setEditing(true)
            }}
          >
            <Icon name="edit" /> {t('Edit group')}
          </button>
        )}
      </div>
      {!isInvitation(info) && <SharedButton chat={chat} onClose={onClose} />}
      {canWrite(info) && <Requests chat={chat} />}
      <Members chat={chat} />
      {!info.direct && info.accepted && isMember(info) && <TimerField chat={chat} />}
      {info.policy && !info.direct && isMember(info) && <PolicyFields chat={chat} policy={info.policy} />}
      {!info.protected && info.accepted && isMember(info) && (
        <small>
          {t(
            'Messages are end-to-end encrypted, but the server can see this conversation’s name and decides who its members are. That ends when all members use a current app.',
          )}
        </small>
      )}
      <div class="details-section">
        <div class="details-row details-files">
          <FileSpace of={chat} />
        </div>
      </div>
      <div class="details-section details-actions">
        <button
          aria-disabled={busy}
          onClick={() => {
            run(hasEnded ? forget : clear)
          }}
        >
          {hasEnded ? t('Delete chat') : t('Clear history')}
        </button>
        {isMember(info) && info.accepted && (
          <button
            class="danger"
            aria-disabled={busy}
            onClick={() => {
              setLeaving(true)
            }}
          >
            {t('Leave')}
          </button>
        )}
      </div>
      {leaving && (
        <LeaveDialog
          chat={chat}
          onLeft={onLeft}
          onClose={() => {
            setLeaving(false)
          }}
        />
      )}
      {editing && (
        <ProfileDialog
          chat={chat}
          onClose={() => {
            setEditing(false)
          }}
        />
      )}
    </Dialog>
  )
}

function SharedButton({ chat, onClose }: { chat: Conversation; onClose: () => void }) {
  const [isOpen, setOpen] = useState(false)
  const close = () => {
    setOpen(false)
  }
  const showInChat = (id: string) => {
    onClose()
    showResult(chat, id, '')
  }
  return (
    <>
      <button
        onClick={() => {
          setOpen(true)
        }}
      >
        {t('Media, files and links')}
      </button>
      {isOpen && <SharedDialog chat={chat} onShow={showInChat} onClose={close} />}
    </>
  )
}

function PolicyFields({ chat, policy }: { chat: Conversation; policy: Policy }) {
  const { me } = useSession()
  const [unsaved, setUnsaved] = useState<Partial<Policy>>({})
  const change = async (name: keyof Policy, value: Permission) => {
    setUnsaved(before => ({ ...before, [name]: value }))
    await chat.setPolicy({ [name]: value }).catch(toast)
    setUnsaved(before => (before[name] === value ? { ...before, [name]: undefined } : before))
  }
  return (
    <section class="details-section" aria-label={t('Permissions')}>
      <h3>{t('Permissions')}</h3>
      {policies().map(([name, label]) => (
        <label key={name} class="details-row">
          {label}
          <select
            value={unsaved[name] ?? policy[name]}
            disabled={!mayGovern(chat.info, me.did)}
            onChange={event => void change(name, event.currentTarget.value as Permission)}
          >
            <option value="members">{t('Everybody')}</option>
            <option value="admins">{t('Admins')}</option>
          </select>
        </label>
      ))}
      <Announcements chat={chat} />
      <History chat={chat} />
    </section>
  )
}
