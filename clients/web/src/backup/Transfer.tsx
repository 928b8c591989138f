import type { ConversationInfo } from '@catbird/client'
import {
  historyRequests,
  ownHistoryRequest,
  requestHistory,
  type HistoryOptions,
  type HistoryProgress,
  type HistoryRequest,
} from '@catbird/client/archive'
import type { VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { IncludeFiles } from '../media/FileSpace.js'
import { devicesChanged, loadDevices, recognizeDevice, useDevices } from '../session/devices.js'
import { preference, setPreference } from '../session/preferences.js'
import { useSession, type Session } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { shortTitleOf } from '../session/titles.js'
import { codeOf, describe, transferEnded } from '../text/errors.js'
import { deviceName, formatList, listFormat } from '../text/format.js'
import { isolate } from '../text/text.js'
import { sentences, t } from '../text/translate.js'
import { Problem } from '../ui/Form.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { Dialog, toast } from '../ui/index.js'
import { Progress } from '../ui/Progress.js'
import { rich } from '../ui/rich.js'
import { Shortfall } from './Shortfall.js'

/** How often a device that shows the code checks whether the other one has stopped. */
const CHECK_MS = 2000

interface Props {
  title: string
  /** What the user must do before the code appears. */
  instruction: string
  /** Waits for the code. It returns nothing if the user has already compared it. */
  code: (signal: AbortSignal) => Promise<{ code: string; deviceId: string } | undefined>
  /** Runs the transfer. It returns the success text, followed by texts that describe what is missing. */
  transfer: (options: HistoryOptions) => Promise<string[]>
  isOpen: () => Promise<boolean>
  /** Ends the request. If `isFinal`, the user does not want another. */
  end: (isFinal: boolean) => Promise<void>
  /** Makes a new request, which only the new device can do. */
  restart?: () => void
  /** What the user can choose beside the code. */
  choices?: VNode
}

/** One side of a transfer: the comparison of the code, and then the progress. Closing it pauses the transfer. */
function Transfer({ title, instruction, code, transfer, isOpen, end, restart, choices }: Props) {
  const { account, show, hide } = useShell()
  const action = useAction()
  const [confirmed, setConfirmed] = useState(false)
  const [progress, setProgress] = useState<HistoryProgress | undefined>(undefined)
  /** Why the request has ended. Trying it again cannot help then. */
  const [stopped, setStopped] = useState('')
  const noteEnd = (error: unknown): never => {
    if (['TransferEnded', 'TransferTampered'].includes(codeOf(error) ?? '')) setStopped(describe(error))
    throw error
  }
  const shown = useLoaded(async signal => (await code(signal).catch(noteEnd)) ?? 'compared', [])
  const start = () => {
    if (typeof shown.value === 'object') recognizeDevice(account, shown.value.deviceId)
    setConfirmed(true)
    action.run(async signal => {
      const texts = await transfer({ signal, onProgress: setProgress }).catch(noteEnd)
      if (texts.length > 1) show(<Shortfall texts={texts} />)
      else {
        toast(texts[0])
        hide()
      }
    })
  }
  const cancel = () => {
    hide()
    end(true).catch(toast)
  }
  const differ = () => {
    setStopped(t('The codes differ, so the transfer was stopped. Somebody may have interfered with it.'))
    action.run(() => end(false))
  }
  useEffect(() => {
    if (shown.value === 'compared') start()
  }, [shown.value])
  const comparison = !confirmed && typeof shown.value === 'object' && shown.value
  const problem = shown.error ?? action.error
  useEffect(() => {
    if (!comparison || stopped) return
    const check = async () => {
      if (!(await isOpen())) setStopped(before => before || transferEnded())
    }
    const timer = setInterval(() => void check().catch(console.warn), CHECK_MS)
    return () => {
      clearInterval(timer)
    }
  }, [comparison, stopped])
  if (stopped)
    return (
      <Dialog key="stopped" title={title} onClose={hide}>
        <Problem text={sentences(stopped, !restart && t('You can start again on the new device.'))} />
        <Problem text={action.error === stopped ? '' : action.error} />
        <div class="dialog-actions">
          <button
            class="primary"
            aria-disabled={action.busy}
            onClick={() => {
              action.run(() => end(false).then(restart ?? hide))
            }}
          >
            {restart ? t('Start again') : t('OK')}
          </button>
        </div>
      </Dialog>
    )
  return (
    <Dialog title={title} onClose={hide}>
      <div class="stack" aria-live="polite">
        {!shown.value && !problem && (
          <p class="waiting">
            <span class="spinner" />
            {instruction}
          </p>
        )}
        {comparison && (
          <>
            <p>
              {rich('Does {device} show the same code? Continue only if that device is yours, and in front of you.', {
                device: <strong>{deviceName(comparison.deviceId)}</strong>,
              })}
            </p>
            <p class="secret">{comparison.code.replace(/\D/g, '').replace(/(\d{3})(?=\d)/g, '$1 ')}</p>
            {choices}
          </>
        )}
        {action.busy && <Progress progress={progress} />}
      </div>
      <Problem text={problem} />
      <div class="dialog-actions">
        <button onClick={comparison ? differ : cancel}>
          {comparison ? t('They differ') : t('Cancel the transfer')}
        </button>
        {comparison && (
          <button class="primary" onClick={start}>
            {t('The codes match')}
          </button>
        )}
        {problem && (
          <button class="primary" onClick={confirmed ? start : shown.reload}>
            {t('Try again')}
          </button>
        )}
      </div>
    </Dialog>
  )
}

const namesOf = (infos: ConversationInfo[], session: Session) =>
  formatList(infos.map(info => isolate(shortTitleOf(info, session))))

function describeMissing(ids: string[], session: Session): string[] {
  const infos = session.me.conversations().flatMap(({ id, info }) => (ids.includes(id) ? [info] : []))
  const waiting = infos.filter(info => info.acceptedElsewhere)
  const lacking = infos.filter(info => !info.acceptedElsewhere)
  return [
    lacking.length > 0 &&
      t(
        'The other device also lacks earlier messages of: {names}. Only if it asks you to check the members there, do that, and get the history again.',
        { names: namesOf(lacking, session) },
      ),
    waiting.length > 0 &&
      t('These chats show their messages only after you have opened them here and checked the members: {names}.', {
        names: namesOf(waiting, session),
      }),
  ].filter(text => text !== false)
}

/** The new device's side of a transfer. */
export function ReceiveHistory() {
  const session = useSession()
  const { me } = session
  const { account, hide } = useShell()
  const listed = useDevices().value?.others
  const { value, error, reload } = useLoaded(async () => {
    const { others } = await loadDevices(me, account)
    // A confirmed transfer needs no other device once its archive is uploaded.
    if (others.length > 0 || (await ownHistoryRequest(me))?.confirmed)
      return { request: await requestHistory(me), others }
    devicesChanged()
    throw new Error(t('Your account has no other device. Restore a backup instead.'))
  }, [me, listed?.length === 0])
  const title = t('Get your history')
  if (error)
    return (
      <Dialog title={title} onClose={hide}>
        <Problem text={error} />
      </Dialog>
    )
  if (!value) return null
  const { request, others } = value
  const devices = listFormat({ type: 'disjunction' }).format(
    (listed?.length ? listed : others).map(({ deviceId }) => deviceName(deviceId)),
  )
  return (
    <Transfer
      key={request.expiresAt}
      title={title}
      instruction={t(
        'Open Catbird on {devices}, and answer the request there. If you no longer have it, remove it in the settings.',
        { devices },
      )}
      code={async signal => (request.confirmed ? undefined : request.code({ signal }))}
      transfer={async options => {
        setPreference(account, 'historyOffered', 'started')
        const { messages, incomplete } = await request.confirm(options)
        setPreference(account, 'historyOffered', 'dismissed')
        if (!preference(account, 'backupOffered')) setPreference(account, 'backupOffered', 'dismissed')
        const received = t('Received {count, plural, one {# message} other {# messages}}.', { count: messages })
        return [received, ...describeMissing(incomplete, session)]
      }}
      isOpen={async () => !!(await ownHistoryRequest(me))}
      end={async isFinal => {
        await request.cancel()
        setPreference(account, 'historyOffered', isFinal ? 'dismissed' : '')
      }}
      restart={reload}
    />
  )
}

/** The sending side of a transfer. It calls `onUnfinished` if it is closed before the messages are sent. */
export function SendHistory({ request, onUnfinished }: { request: HistoryRequest; onUnfinished: () => void }) {
  const session = useSession()
  const { deviceId, status } = request
  const [files, setFiles] = useState(true)
  const isSent = useRef(false)
  useEffect(
    () => () => {
      if (!isSent.current) onUnfinished()
    },
    [],
  )
  return (
    <Transfer
      title={t('Send your history')}
      instruction={t('Keep the request open on {device}.', { device: deviceName(deviceId) })}
      code={async signal => (status === 'approved' ? undefined : { code: await request.code({ signal }), deviceId })}
      transfer={async options => {
        const waiting = session.me.inbox().flatMap(({ info }) => (info.acceptedElsewhere ? [info] : []))
        await request.approve({ ...options, files })
        isSent.current = true
        const sent = t('Your history was sent.')
        if (waiting.length === 0) return [sent]
        return [
          sent,
          t(
            'These chats were left out: {names}. Open them here and check the members. Then get the history again on the other device.',
            { names: namesOf(waiting, session) },
          ),
        ]
      }}
      isOpen={async () => (await historyRequests(session.me)).some(({ id }) => id === request.id)}
      end={() => request.reject()}
      choices={<IncludeFiles checked={files} onChange={setFiles} />}
    />
  )
}
