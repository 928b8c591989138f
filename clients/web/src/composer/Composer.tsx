import { summarize, type Conversation, type MessageEntry } from '@catbird/client'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { draftOf, type Draft } from '../drafts/draft.js'
import { wordPoll } from '../drafts/poll.js'
import { EmojiButton } from '../emoji/EmojiButton.js'
import { Summary } from '../message/Summary.js'
import { Name } from '../people/Name.js'
import { useRefresh } from '../platform/refresh.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { formatTimer } from '../text/format.js'
import { countFiles } from '../text/summary.js'
import { excerpt, plain } from '../text/text.js'
import { sentences, t } from '../text/translate.js'
import type { Viewport } from '../timeline/viewport.js'
import { isTouch } from '../ui/hooks.js'
import { Icon } from '../ui/index.js'
import { PartDialog, PartProblem, usePart } from '../ui/Part.js'
import { rich } from '../ui/rich.js'
import { AttachedFile } from './AttachedFile.js'
import { isComposing } from './keys.js'
import { mentionsIn } from './mentionable.js'
import { TimerButton } from './Timer.js'

/** The message that is being answered can be outside the timeline's window, so no event reports its changes. */
const QUOTE_CHECK_MS = 1000

/** After a send, the microphone button replaces Send. It ignores taps for this long, in case of a double tap. */
const SECOND_TAP_MS = 1000

const loadTools = () => import('./tools.js')

/**
 * The field can appear late, such as after an invitation is accepted, and must not catch what is being typed elsewhere.
 * The check comes after the render, in which the pane of a conversation that has just been opened takes the focus.
 */
function focusIfFree(field: HTMLElement | null): void {
  queueMicrotask(() => {
    if (document.activeElement?.contains(field)) field?.focus()
  })
}

export function Composer({ chat, viewport }: { chat: Conversation; viewport: Viewport }) {
  const session = useSession()
  const { show, hide } = useShell()
  const draft = draftOf(chat, session.me)
  const { value: tools, error: toolsError } = usePart(loadTools)
  const [isRecording, setRecording] = useState(false)
  const refresh = useRefresh()
  const input = useRef<HTMLTextAreaElement>(null)
  const chooser = useRef<HTMLInputElement>(null)
  const isMounted = useRef(false)
  const sentAt = useRef(-Infinity)
  const isSecondTap = ({ detail, timeStamp }: MouseEvent) => detail > 0 && timeStamp - sentAt.current < SECOND_TAP_MS
  const { text, editing, replyTo, shownFiles: attached } = draft
  const { timer } = chat.info
  const hint = timer && !editing ? t('Kept for {duration}', { duration: formatTimer(timer) }) : t('Write a message')
  const note = noteOn(draft)
  const mentions = mentionsIn(text, chat, session, editing?.entry.mentions)
  const isBlank = draft.isEmpty && !editing
  const showsTools = isBlank && (tools ?? toolsError) !== undefined
  const obstacle = attached.find(file => file.obstacle)?.obstacle
  // The microphone must not start by itself when its code arrives.
  const [wantsRecorder, setWantsRecorder] = useState(false)
  const lacksTools = (wantsRecorder && isBlank) || /(^|\s)[@＠]\S*$/.test(text.slice(-100))
  useLayoutEffect(() => draft.subscribe(refresh), [draft])
  useQuoteUpdates(draft)
  useLayoutEffect(() => {
    const field = input.current
    const isChosen = isMounted.current && (editing ?? replyTo)
    isMounted.current = true
    if (isChosen) field?.focus()
    else if (editing ?? replyTo ?? !isTouch()) focusIfFree(field)
  }, [editing, replyTo?.id, isRecording])

  const submit = () => {
    const isCatchingUp = replyTo !== undefined && viewport.away && chat.info.unread > 0
    if (draft.submit(mentions) && !editing && !isCatchingUp) {
      viewport.toNewest()
      // If marking fails, the client retries when it reconnects.
      if (chat.info.unread > 0) chat.markRead(undefined, { seenMentions: [] }).catch(() => undefined)
    }
    input.current?.focus()
  }
  const openPoll = () => {
    const onSent = () => {
      viewport.toNewest()
    }
    show(
      <PartDialog load={loadTools} onClose={hide}>
        {({ PollForm }) => <PollForm chat={chat} onClose={hide} onSent={onSent} />}
      </PartDialog>,
    )
  }
  const editLast = () => {
    const last = viewport.timeline?.entries.findLast(
      (entry): entry is MessageEntry =>
        entry.kind === 'message' && entry.own && entry.status !== 'failed' && entry.text !== '' && !entry.poll,
    )
    if (last && !viewport.timeline?.hasNewer) draft.edit(last)
  }
  const onKeyDown = (event: KeyboardEvent) => {
    if (isComposing(event)) return
    // An on-screen keyboard has no Shift+Enter, so its Enter starts a new line.
    if (event.key === 'Enter' && !event.shiftKey && (!isTouch() || event.ctrlKey || event.metaKey)) submit()
    else if (event.key === 'Escape' && (editing ?? replyTo)) draft.cancel()
    else if (event.key === 'ArrowUp' && draft.isEmpty && !editing && !replyTo) editLast()
    else return
    event.preventDefault()
  }
  return (
    <form
      class="composer"
      onClick={({ target }) => {
        // These buttons remove themselves, which would lose the focus.
        if (!isTouch() && (target as Element).closest(':is(.uploads li, .composer-context) > button'))
          input.current?.focus()
      }}
      onSubmit={event => {
        event.preventDefault()
        submit()
      }}
    >
      {!editing && <BegunPoll draft={draft} onOpen={openPoll} />}
      <Context draft={draft} />
      {obstacle && <PartProblem text={sentences(t('The video has yet to be scaled down.'), obstacle)} />}
      {!obstacle && lacksTools && <PartProblem text={toolsError} />}
      {draft.fileProblem && (
        <p class="upload-note danger" role="alert">
          {draft.fileProblem}
        </p>
      )}
      {note && !editing && !draft.fileProblem && !obstacle && (
        <p class="upload-note" role="status">
          {note}
        </p>
      )}
      {attached.length > 0 && !editing && (
        <ul class="uploads" aria-label={t('Attachments')} tabIndex={draft.files.length === 0 ? 0 : undefined}>
          {attached.map(file => (
            <AttachedFile key={file} draft={draft} attached={file} />
          ))}
        </ul>
      )}
      {draft.sending && attached.some(file => file.isSending) && (
        <small class="composer-sending ellipsis" dir="auto">
          {plain(excerpt(draft.sending, 4))}
        </small>
      )}
      {tools && <tools.MentionPicker chat={chat} field={input} />}
      {tools && isRecording && (
        <tools.Recorder
          draft={draft}
          onEnd={() => {
            setRecording(false)
          }}
        />
      )}
      <div class="composer-line">
        <input
          ref={chooser}
          type="file"
          multiple
          hidden
          onChange={({ currentTarget }) => {
            draft.attach([...(currentTarget.files ?? [])])
            currentTarget.value = ''
            input.current?.focus()
          }}
        />
        <button
          type="button"
          class="icon-button"
          aria-label={t('Attach files')}
          title={t('Attach files')}
          disabled={editing !== undefined}
          onClick={() => chooser.current?.click()}
        >
          <Icon name="attach" />
        </button>
        <div class="composer-text" data-text={text.slice(0, 2000) || hint}>
          <textarea
            ref={input}
            rows={1}
            dir="auto"
            aria-label={t('Message')}
            placeholder={hint}
            value={text}
            onInput={({ currentTarget }) => {
              draft.write(currentTarget.value)
              if (currentTarget.value && !editing) chat.typing()
            }}
            onKeyDown={onKeyDown}
          />
        </div>
        <EmojiButton field={input} />
        {showsTools && (
          <button type="button" class="icon-button" aria-label={t('New poll')} title={t('New poll')} onClick={openPoll}>
            <Icon name="poll" />
          </button>
        )}
        <TimerButton chat={chat} disabled={editing !== undefined} />
        {showsTools ? (
          <button
            key="record"
            type="button"
            class="icon-button primary"
            aria-label={t('Record a voice note')}
            title={t('Record a voice note')}
            onMouseDown={event => {
              if (isSecondTap(event)) event.preventDefault()
            }}
            onClick={event => {
              if (isSecondTap(event)) return
              if (tools) setRecording(true)
              else setWantsRecorder(true)
            }}
          >
            <Icon name="microphone" />
          </button>
        ) : (
          <button
            class="icon-button primary"
            aria-label={editing ? t('Save') : t('Send')}
            aria-disabled={draft.isEmpty || draft.fileProblem !== undefined}
            onMouseDown={event => {
              event.preventDefault()
            }} // This keeps an on-screen keyboard open.
            onClick={({ timeStamp }) => (sentAt.current = timeStamp)}
          >
            <Icon name={editing ? 'check' : 'send'} />
          </button>
        )}
      </div>
    </form>
  )
}

/** Returns what the user must do to get the files sent, or otherwise the number of files. */
function noteOn({ files, shownFiles }: Draft): string {
  const isScaling = shownFiles.some(file => file.progress !== undefined)
  return (
    sentences(
      files.some(file => file.isLeftOver) && t('Not sent yet: press Send.'),
      isScaling && t('Keep Catbird open until the video is sent.'),
    ) || (files.length > 1 ? countFiles(files.length) : '')
  )
}

/** Keeps the quoted message current, so that a deleted or expired text does not stay on the screen. */
function useQuoteUpdates(draft: Draft): void {
  const id = (draft.editing?.entry ?? draft.replyTo)?.id
  useLayoutEffect(() => {
    if (!id) return undefined
    const update = () => void draft.updateQuote().catch(() => undefined)
    const timer = setInterval(update, QUOTE_CHECK_MS)
    update()
    return () => {
      clearInterval(timer)
    }
  }, [draft, id])
}

/** Leads back to a poll that is half written. */
function BegunPoll({ draft, onOpen }: { draft: Draft; onOpen: () => void }) {
  const summary = wordPoll(draft.poll)
  if (!summary) return null
  return (
    <div class="composer-context">
      <button type="button" class="quote" onClick={onOpen}>
        <b class="ellipsis">{t('Draft')}</b>
        <span class="ellipsis" dir="auto">
          {plain(summary)}
        </span>
      </button>
      <button
        type="button"
        class="icon-button"
        aria-label={t('Discard the poll')}
        onClick={() => {
          draft.writePoll(undefined)
        }}
      >
        <Icon name="close" />
      </button>
    </div>
  )
}

/** The message that is being answered or edited. */
function Context({ draft }: { draft: Draft }) {
  const entry = draft.editing?.entry ?? draft.replyTo
  if (!entry) return null
  return (
    <div class="composer-context">
      <div class="quote">
        <b class="ellipsis">
          {draft.editing ? (
            t('Editing')
          ) : entry.own ? (
            t('Replying to yourself')
          ) : (
            <>{rich('Replying to {name}', { name: <Name did={entry.sender} short /> })}</>
          )}
        </b>
        <span class="ellipsis" dir="auto">
          <Summary of={summarize(entry)} />
        </span>
      </div>
      <button
        type="button"
        class="icon-button"
        aria-label={draft.editing ? t('Cancel the edit') : t('Cancel the reply')}
        onClick={() => {
          draft.cancel()
        }}
      >
        <Icon name="close" />
      </button>
    </div>
  )
}
