import type { Catbird } from '@catbird/client'
import { exportHistory, historyRequests, importHistory, newRecoveryCode, requestHistory } from '@catbird/client/archive'

/** Makes a backup, and returns the function that restores it on a device. */
export async function backUp(from: Catbird): Promise<(to: Catbird) => Promise<unknown>> {
  const code = newRecoveryCode()
  const bytes = new Uint8Array(await new Response(exportHistory(from, code)).arrayBuffer())
  return to => importHistory(to, bytes, code)
}

/** Moves the history between two devices of an account. */
export async function transfer(from: Catbird, to: Catbird): Promise<void> {
  const own = await requestHistory(to)
  const [incoming] = await historyRequests(from)
  if (!incoming) throw new Error('the request is not listed')
  await Promise.all([incoming.code(), own.code()])
  await Promise.all([incoming.approve(), own.confirm()])
}
