import { mayPost, type Conversation, type MessageEntry } from '@catbird/client'
import { draftOf } from '../drafts/draft.js'
import { EmojiDialog } from '../emoji/EmojiDialog.js'
import { isVoice } from '../media/downloads.js'
import { saveVoice } from '../media/saving.js'
import { Who } from '../people/Person.js'
import { canWrite, isMember } from '../session/rights.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { countOthers, formatList, formatMoment } from '../text/format.js'
import { t } from '../text/translate.js'
import { confirm, Icon, toast } from '../ui/index.js'
import { Menu, MenuItem } from '../ui/Menu.js'
import { ForwardDialog } from './load.js'
import { PinItem } from './PinItem.js'
import { ReactionsDialog, reactionsOfOthers, reactionsTo, toggleReaction } from './Reactions.js'

const FAVORITES = ['👍', '❤️', '😂', '😮', '😢', '🙏']
const MAX_NAMES = 8

interface Props {
  chat: Conversation
  entry: MessageEntry
  anchor: Element
  onReport: () => void
  onClose: () => void
}

export function MessageMenu({ chat, entry, anchor, onReport, onClose }: Props) {
  const { me } = useSession()
  const { show, hide } = useShell()
  const draft = draftOf(chat, me)
  const sent = entry.status === 'sent'
  const writable = canWrite(chat.info) && entry.status !== 'failed' && !entry.deleted
  const posts = mayPost(chat.info, me.did)
  const deletable = writable
    ? entry.own || chat.info.admins.includes(me.did)
    : !isMember(chat.info) && entry.own && sent && !entry.deleted

  const react = (emoji: string) => {
    toggleReaction(chat, me.did, entry, emoji)
  }
  const copy = async () => {
    await navigator.clipboard.writeText(entry.text)
    toast(t('Copied.'))
  }
  const remove = async () => {
    const text = sent
      ? t('It is deleted for everybody. You cannot undo this.')
      : t('It is not sent. You cannot undo this.')
    if (await confirm({ title: t('Delete this message?'), text, action: t('Delete') })) await chat.delete(entry.id)
  }
  return (
    <Menu label={t('Message actions')} anchor={anchor} onClose={onClose}>
      {writable && (
        <div class="menu-emoji" role="group" aria-label={t('React')}>
          {FAVORITES.map(emoji => (
            <button
              key={emoji}
              role="menuitem"
              class="icon-button"
              aria-label={t('React with {emoji}', { emoji })}
              onClick={() => {
                react(emoji)
              }}
            >
              {emoji}
            </button>
          ))}
          <button
            role="menuitem"
            class="icon-button"
            aria-label={t('More reactions')}
            onClick={() => {
              show(<EmojiDialog onPick={react} onClose={hide} />)
            }}
          >
            <Icon name="plus" />
          </button>
        </div>
      )}
      {writable && posts && (
        <MenuItem
          icon="reply"
          onClick={() => {
            draft.reply(entry)
          }}
        >
          {t('Reply')}
        </MenuItem>
      )}
      {sent && !entry.deleted && !entry.unsupported && (
        <MenuItem
          icon="forward"
          onClick={() => {
            show(<ForwardDialog from={chat} entry={entry} />)
          }}
        >
          {t('Forward')}
        </MenuItem>
      )}
      {entry.files.some(isVoice) && (
        <MenuItem icon="download" onClick={() => void saveVoice(chat, entry)}>
          {t('Save')}
        </MenuItem>
      )}
      {entry.text && (
        <MenuItem icon="copy" onClick={() => void copy().catch(toast)}>
          {t('Copy text')}
        </MenuItem>
      )}
      {writable && posts && entry.own && !entry.unsupported && !entry.poll && (
        <MenuItem
          icon="edit"
          onClick={() => {
            draft.edit(entry)
          }}
        >
          {t('Edit')}
        </MenuItem>
      )}
      {writable && sent && <PinItem chat={chat} entry={entry} />}
      {reactionsTo(entry).length > 0 && (
        <MenuItem
          icon="smile"
          onClick={() => {
            show(<ReactionsDialog chat={chat} entry={entry} />)
          }}
        >
          {t('Who reacted')}
        </MenuItem>
      )}
      {sent && (!entry.own || reactionsOfOthers(entry, me.did).length > 0) && (
        <MenuItem icon="flag" onClick={onReport}>
          {t('Report')}
        </MenuItem>
      )}
      {deletable && (
        <MenuItem icon="trash" danger onClick={() => void remove().catch(toast)}>
          {t('Delete')}
        </MenuItem>
      )}
      <Facts entry={entry} />
    </Menu>
  )
}

/** The details of a message that mouse users see in tooltips. */
function Facts({ entry }: { entry: MessageEntry }) {
  const { me, shortNameOf } = useSession()
  const names = (dids: string[]) => {
    const shown = dids.slice(0, MAX_NAMES).map(did => (did === me.did ? t('you') : shortNameOf(did)))
    return formatList(dids.length > MAX_NAMES ? [...shown, countOthers(dids.length - MAX_NAMES)] : shown)
  }
  const readers = entry.readBy.filter(did => did !== me.did)
  return (
    <small class="menu-facts">
      {!entry.own && <Who did={entry.sender} />}
      <span>{formatMoment(entry.at)}</span>
      {entry.expiresAt && <span>{t('Disappears on {date}', { date: formatMoment(entry.expiresAt) })}</span>}
      {entry.own && readers.length > 0 && <span>{t('Read by {names}', { names: names(readers) })}</span>}
    </small>
  )
}
