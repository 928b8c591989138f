// Typing indicators are not MLS messages, because each would use up a generation of the ratchet.
import type { Context } from '../account/context.js'
import { fromUtf8, importKey, seal, toBase64, toUtf8, unseal } from '../base/bytes.js'
import type { Group } from '../mls/engine.js'
import { member } from '../protection/grants.js'
import type { Snapshot } from '../state/snapshot.js'
import { isNeverPlain, rosterIn } from '../state/standing.js'

const TYPING = 'typing'

const ephemeralKey = async (group: Group) => importKey(await group.exportSecret('blue.catbird.mls.ephemeral'))

export async function sendTyping(
  { api, signer }: Context,
  { group, info }: Snapshot,
  mayEncrypt: boolean,
): Promise<void> {
  if (!group || !info.accepted || !mayEncrypt) return
  const payload = await seal(await ephemeralKey(group), signer.did, toUtf8(TYPING))
  const input = { convoId: info.id, payload: { $bytes: toBase64(payload) } }
  if (!api.calls.sendEphemeral(input)) await api.call('sendEphemeral', input, 1)
}

/** Emits the event if the payload is an indicator of another member. One from another epoch cannot be decrypted. */
export async function receiveTyping(context: Context, snapshot: Snapshot, did: string, payload: Uint8Array) {
  const { group, info } = snapshot
  const self = context.signer.did
  if (!group || did === self || did !== (info.directWith ?? did)) return
  if (isNeverPlain(snapshot) && !rosterIn(snapshot, self).granted.includes(member(did))) return
  const content = fromUtf8(await unseal(await ephemeralKey(group), did, payload))
  if (content === TYPING) context.emit({ kind: 'typing', convoId: info.id, did })
}
