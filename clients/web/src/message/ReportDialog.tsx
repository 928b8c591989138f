import { summarize, type Conversation, type MessageEntry } from '@catbird/client'
import { useState } from 'preact/hooks'
import { Name } from '../people/Name.js'
import { useSession } from '../session/session.js'
import { plain } from '../text/text.js'
import { sentences, t } from '../text/translate.js'
import { useAction } from '../ui/hooks.js'
import { Dialog, toast } from '../ui/index.js'
import { rich } from '../ui/rich.js'
import { reactionsOfOthers } from './Reactions.js'
import { Summary } from './Summary.js'

export function ReportDialog({
  chat,
  entry,
  onClose,
}: {
  chat: Conversation
  entry: MessageEntry
  onClose: () => void
}) {
  const { me, nameOf } = useSession()
  const choices = [...(entry.own ? [] : [undefined]), ...reactionsOfOthers(entry, me.did)]
  const [chosen, choose] = useState(0)
  const reaction = choices[chosen]
  const sender = reaction?.sender ?? entry.sender
  const [reason, setReason] = useState('')
  const [block, setBlock] = useState(false)
  const { busy, run } = useAction(toast)
  const report = async () => {
    await chat.report(entry.id, { reason: reason.trim() || undefined, text: entry.text, reaction })
    onClose()
    toast(t('Your report was sent.'))
    if (block) await me.block(sender)
  }
  return (
    <Dialog title={reaction ? t('Report this reaction') : t('Report this message')} onClose={onClose}>
      <form
        class="stack"
        onSubmit={event => {
          event.preventDefault()
          run(report)
        }}
      >
        {choices.length > 1 && (
          <label class="field">
            {t('What do you want to report?')}
            <select
              value={chosen}
              onChange={event => {
                choose(Number(event.currentTarget.value))
              }}
            >
              {choices.map((choice, i) => (
                <option key={i} value={i}>
                  {choice
                    ? t('The reaction {emoji} from {name}', { emoji: plain(choice.emoji), name: nameOf(choice.sender) })
                    : t('The message')}
                </option>
              ))}
            </select>
          </label>
        )}
        <blockquote class="quote">
          <b class="ellipsis">
            <Name did={sender} />
          </b>
          <span class="ellipsis" dir="auto">
            {reaction ? (
              plain(reaction.emoji)
            ) : entry.deleted ? (
              <i>{t('This message was deleted.')}</i>
            ) : (
              <Summary of={summarize(entry)} />
            )}
          </span>
        </blockquote>
        <p class="muted">
          {sentences(disclosureOf(entry, reaction !== undefined), t('All other messages stay private.'))}
        </p>
        <label class="field">
          {t('Reason (optional)')}
          <textarea
            rows={3}
            maxLength={2000}
            value={reason}
            onInput={event => {
              setReason(event.currentTarget.value)
            }}
          />
        </label>
        <label class="choice">
          <input
            type="checkbox"
            checked={block}
            onChange={event => {
              setBlock(event.currentTarget.checked)
            }}
          />
          <span>{rich('Also block {name}', { name: <Name did={sender} /> })}</span>
        </label>
        <div class="dialog-actions">
          <button type="button" onClick={onClose}>
            {t('Cancel')}
          </button>
          <button class="primary danger" aria-disabled={busy}>
            {t('Report')}
          </button>
        </div>
      </form>
    </Dialog>
  )
}

function disclosureOf({ deleted, edited }: MessageEntry, isReaction: boolean): string {
  if (deleted)
    return t(
      'Its content is gone, so the operator of this service receives only its sender, your account and your reason, without proof. Describe what it said.',
    )
  if (isReaction) return t('The operator of this service receives this reaction, its sender, and your account.')
  return edited
    ? t(
        'The operator of this service receives this message with its earlier versions and files, its sender, and your account.',
      )
    : t('The operator of this service receives this message with its files, its sender, and your account.')
}
