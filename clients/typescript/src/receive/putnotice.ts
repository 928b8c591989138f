// Stores this device's notices on the server.
import { fromBase64 } from '../base/bytes.js'
import { CatbirdError, hasCode } from '../base/errors.js'
import { signNotice, type Notice, type Stamped } from '../protection/notice.js'
import type { TaskContext } from '../state/taskcontext.js'

export const NO_ACCESS = ['NotMember', 'ConvoNotFound', 'ConvoReplaced', 'NotAccepted']

/** Returns undefined if the server keeps no notices. The stamp of a timer is empty. */
export async function putNotice(
  context: TaskContext,
  convoId: string,
  notice: Notice,
  attempts = 1,
): Promise<Stamped | undefined> {
  const { api, engine, signer } = context
  const signed = api.session.features.includes('notices') && (await signNotice(engine, signer, convoId, notice))
  if (!signed) return undefined
  const input = { convoId, kind: notice.kind, notice: { $bytes: signed } }
  const { stamp } = await withNotices(context, () => api.call('putNotice', input, attempts))
  return { notice: signed, stamp: fromBase64(stamp) }
}

/** During an upgrade, a node may lack the methods. The next session shows whether the server was downgraded. */
export async function withNotices<T>(context: TaskContext, call: () => Promise<T>): Promise<T> {
  try {
    return await call()
  } catch (error) {
    if (!hasCode(error, 'MethodNotFound')) throw error
    await context.wait(async ({ api: { session } }) => {
      const token = session.accessToken()
      await token
      session.discard(token)
    })
    throw new CatbirdError('Unavailable', 'a node of the server keeps no notices', { temporary: true })
  }
}
