// Chooses the one bar that shows, among the banners above the app and the bars below a conversation.
import { createContext, type ComponentChildren } from 'preact'
import { useContext, useLayoutEffect, useMemo, useState } from 'preact/hooks'
import { useRefresh } from '../platform/refresh.js'
import { t } from '../text/translate.js'
import { Icon } from './Icon.js'

/**
 * Bars about states that keep the user from sending or reading. They come first, in this order, and cannot be
 * dismissed.
 */
const BLOCKING = ['disconnected', 'closed', 'strangers', 'offline'] as const

/**
 * The other bars, in order: the safety of the account and of the open conversation, undelivered messages, other
 * questions about the conversation, the device's backup, and suggestions.
 */
const DISMISSIBLE = [
  'signIn',
  'historyRequest',
  'otherDevice',
  'lostDevices',
  'unconfirmed',
  'added',
  'missed',
  'noDevice',
  'requests',
  'timer',
  'share',
  'restore',
  'backupFailed',
  'backup',
  'notificationsStopped',
  'update',
  'history',
  'homeScreen',
] as const

export type BarKind = (typeof BLOCKING | typeof DISMISSIBLE)[number]

const ORDER: readonly BarKind[] = [...BLOCKING, ...DISMISSIBLE]

/** A phone, upright or on its side. */
const SMALL_SCREEN = '(width < 45rem), (height < 30rem)'

export interface BarProps {
  kind: BarKind
  /** What the bar is about. A dismissed bar returns when that changes. */
  subject?: string
  /** Stores the dismissal, which otherwise lasts only as long as the component. */
  onDismiss?: () => void
}

interface Candidate {
  kind: BarKind
  /** Whether the bar is hidden on a small screen while a conversation is open. */
  needsRoom: boolean
}

interface Choice {
  chosen?: Candidate
  /** Adds a candidate, and returns the function that removes it. */
  add: (candidate: Candidate) => () => void
}

const ChoiceContext = createContext<Choice | undefined>(undefined)

export function OneBar({ showsChat, children }: { showsChat: boolean; children: ComponentChildren }) {
  const [candidates, setCandidates] = useState<Candidate[]>([])
  const refresh = useRefresh()
  const small = useMemo(() => matchMedia(SMALL_SCREEN), [])
  useLayoutEffect(() => {
    small.addEventListener('change', refresh)
    return () => {
      small.removeEventListener('change', refresh)
    }
  }, [])
  const [chosen] = candidates
    .filter(({ needsRoom }) => !(needsRoom && showsChat && small.matches))
    .sort((a, b) => ORDER.indexOf(a.kind) - ORDER.indexOf(b.kind))
  const add = (candidate: Candidate) => {
    setCandidates(all => [...all, candidate])
    return () => {
      setCandidates(all => all.filter(other => other !== candidate))
    }
  }
  return <ChoiceContext.Provider value={useMemo(() => ({ chosen, add }), [chosen])}>{children}</ChoiceContext.Provider>
}

/** Returns whether this bar is the one to show, and its dismiss button. A blocking bar has no such button. */
export function useTurn({ kind, subject = '', onDismiss }: BarProps, needsRoom = false) {
  const choice = useContext(ChoiceContext)
  if (!choice) throw new Error('a bar needs OneBar')
  const [dismissed, setDismissed] = useState<string>()
  const isDismissed = dismissed === kind + subject
  const candidate = useMemo(() => ({ kind, needsRoom }), [kind, needsRoom])
  useLayoutEffect(() => (isDismissed ? undefined : choice.add(candidate)), [candidate, isDismissed])
  const dismiss = () => {
    if (onDismiss) onDismiss()
    else setDismissed(kind + subject)
  }
  const dismissButton = !BLOCKING.some(blocking => blocking === kind) && (
    <button class="icon-button" aria-label={t('Dismiss')} onClick={dismiss}>
      <Icon name="close" />
    </button>
  )
  return { isShown: choice.chosen === candidate, dismissButton }
}
