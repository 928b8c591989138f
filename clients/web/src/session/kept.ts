// The names that the app has shown. The client's store answers only after the first paint, and has only contacts.
import type { Person } from '@catbird/client'
import type { Account } from './account.js'
import { preference, setPreference } from './preferences.js'

const MAX_KEPT = 1000

export function keptNames(account: Account): Person[] {
  try {
    const rows = JSON.parse(preference(account, 'names')) as string[][]
    return rows.map(([did = '', handle, displayName]) => ({ did, handle, displayName }))
  } catch {
    return []
  }
}

/** Replaces the kept names with the last of `people`. */
export function keepNames(account: Account, people: Person[]): void {
  const rows = people.flatMap(({ did, handle, displayName }) =>
    handle ? [[did, handle, displayName ?? []].flat()] : [],
  )
  const value = JSON.stringify(rows.slice(-MAX_KEPT))
  try {
    if (value !== preference(account, 'names')) setPreference(account, 'names', value)
  } catch {
    // Without storage, the next start looks them up.
  }
}
