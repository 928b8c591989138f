import { newRecoveryCode } from '@catbird/client/archive'
import { useState } from 'preact/hooks'
import { preference, setPreference } from '../session/preferences.js'
import { useShell } from '../session/shell.js'

/** Returns a new recovery code. The user may have written it down, so it stays the same until `markUsed` is called. */
export function useShownCode(name: 'shownCode' | 'shownFileCode'): [code: string, markUsed: () => void] {
  const { account } = useShell()
  const [code] = useState(() => {
    if (!preference(account, name)) setPreference(account, name, newRecoveryCode())
    return preference(account, name)
  })
  const markUsed = () => {
    setPreference(account, name, '')
  }
  return [code, markUsed]
}
