import type { Catbird } from '@catbird/client'
import { exportHistory, importHistory, newRecoveryCode } from '@catbird/client/archive'

/** Makes a backup, and returns the function that restores it on a device. */
export async function backUp(from: Catbird): Promise<(to: Catbird) => Promise<unknown>> {
  const code = newRecoveryCode()
  const bytes = new Uint8Array(await new Response(exportHistory(from, code)).arrayBuffer())
  return to => importHistory(to, bytes, code)
}
