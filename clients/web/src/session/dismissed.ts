// Remembers which hints the user has dismissed on this device.
import type { Account } from './account.js'
import { preference, setPreference, usePreference } from './preferences.js'
import { useShell } from './shell.js'

const MAX_KEPT = 200

const parse = (stored: string) => JSON.parse(stored || '[]') as [key: string, at: number][]
/** A dismissal stays stored after its conversation is deleted, so the key has only a part of the conversation's id. */
const keyOf = (hint: string, subject: string) => hint + (subject.startsWith('did:') ? subject : subject.slice(-10))

/** Returns a function that reports whether the hint about a subject was dismissed in the last `ms`. */
export function useDismissals(hint: string, ms = Infinity): (subject: string) => boolean {
  const all = parse(usePreference(useShell().account, 'dismissed'))
  return subject => all.some(([key, at]) => key === keyOf(hint, subject) && Date.now() - at < ms)
}

/** Notes that the user has dismissed the hint about these subjects. */
export function noteDismissed(account: Account, hint: string, subjects: string[]): void {
  const keys = subjects.map(subject => keyOf(hint, subject))
  const others = parse(preference(account, 'dismissed')).filter(([key]) => !keys.includes(key))
  setPreference(
    account,
    'dismissed',
    JSON.stringify([...others, ...keys.map(key => [key, Date.now()])].slice(-MAX_KEPT)),
  )
}

export function useDismissed(hint: string, subject: string, ms?: number): [isDismissed: boolean, dismiss: () => void] {
  const { account } = useShell()
  const dismiss = () => {
    noteDismissed(account, hint, [subject])
  }
  return [useDismissals(hint, ms)(subject), dismiss]
}
