import type { Conversation, MessageEntry } from '@catbird/client'
import { useState } from 'preact/hooks'
import { Name } from '../people/Name.js'
import { useSession } from '../session/session.js'
import { excerpt, plain } from '../text/text.js'
import { useToastAction } from '../ui/hooks.js'
import { Dialog, toast } from '../ui/index.js'

export const reactionsOfOthers = ({ reactions }: MessageEntry, self: string) =>
  reactions.flatMap(({ emoji, senders }) => senders.filter(did => did !== self).map(sender => ({ sender, emoji })))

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
  const [busy, run] = useToastAction()
  const report = async () => {
    await chat.report(entry.id, { reason: reason.trim() || undefined, text: entry.text, reaction })
    onClose()
    toast('Your report was sent.')
    if (block) await me.block(sender)
  }
  return (
    <Dialog title={reaction ? 'Report this reaction' : 'Report this message'} onClose={onClose}>
      <form
        class="stack"
        onSubmit={event => {
          event.preventDefault()
          run(report)
        }}
      >
        {choices.length > 1 && (
          <label class="field">
            What do you want to report?
            <select
              value={chosen}
              onChange={event => {
                choose(Number(event.currentTarget.value))
              }}
            >
              {choices.map((choice, i) => (
                <option key={i} value={i}>
                  {choice ? `The reaction ${plain(choice.emoji)} from ${nameOf(choice.sender)}` : 'The message'}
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
            {plain(reaction?.emoji ?? excerpt(entry.text, 4)) || (
              <i>{entry.deleted ? 'This message was deleted.' : 'Attachment'}</i>
            )}
          </span>
        </blockquote>
        <p class="muted">
          {entry.deleted
            ? 'Its content is gone, so the operator of this service receives only its sender, your account and your reason, without proof. Describe what it said.'
            : `The operator of this service receives this ${reaction ? 'reaction' : `message with its ${entry.edited ? 'earlier versions and ' : ''}files`}, its sender, and your account.`}{' '}
          All other messages stay private.
        </p>
        <label class="field">
          Reason (optional)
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
          <span>
            Also block <Name did={sender} />
          </span>
        </label>
        <div class="dialog-actions">
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button class="primary danger" aria-disabled={busy}>
            Report
          </button>
        </div>
      </form>
    </Dialog>
  )
}
