import { randomId } from '../../base/bytes.js'
import { concat } from '../../base/tls.js'
import { sealCopy } from '../../catchup/sealed.js'
import { reportTag } from '../../content/mimi.js'
import type { Group, Leaf } from '../../mls/engine.js'
import {
  encodeJoins,
  encodeBacklink,
  encodeMessageId,
  encodeNotice,
  encodeProof,
  encodeReportTag,
} from '../../mls/header.js'
import type { Sending } from '../../model/changes.js'
import { accountsOf, minus } from '../../protection/extension.js'
import { sealBacklink } from '../../protection/backlink.js'
import { encodeStamped } from '../../protection/notice.js'
import { keysUsed } from '../../state/epochs.js'
import type { Pending, Queued } from '../../state/snapshot.js'
import { joinsFor, backlinkFor } from '../../messages/trail.js'
import { proofFor } from '../proofs.js'
import * as queue from '../../state/queue.js'
import type { Parts } from './parts.js'

/** Encrypts a message with its header, and stores it as the pending request. */
export class Encryption {
  constructor(private readonly parts: Parts) {}

  async encrypt(
    group: Group,
    change: Queued,
    data: Uint8Array,
    sending?: Sending,
    expiresIn?: number,
    again?: { position: number; header: Uint8Array; silent: boolean; sealedFor?: Leaf[] },
  ): Promise<void> {
    const { attestations, context, guard, outbox, serverList, stamps, state } = this.parts
    const { key, lostAt, mayRepeatSince } = change
    const proof = expiresIn === undefined ? await proofFor(context, change, again) : undefined
    const first = change.kind === 'resend' && sending?.deletes ? await stamps.repeat(change.position) : undefined
    const stamped = first ?? (sending?.deletes === undefined ? undefined : await stamps.request(sending.deletes))
    // The user may have removed somebody while the stamp was requested.
    if (sending?.deletes !== undefined && guard.objection('message')) return
    if (!outbox.find(key)) return // The user has deleted the message in the meantime.
    const content = { sender: context.signer.did, data, typed: sending && (true as const), createdAt: '' }
    const [backlink, numbered] = backlinkFor(state.current, change, content, state.now())
    const { group: after, message } = await group.encrypt(
      again?.sealedFor ? await sealCopy(group, context.signer, again.sealedFor, data) : data,
      concat([
        again?.header ?? encodeMessageId(key, lostAt ? Date.parse(lostAt) : undefined, mayRepeatSince),
        backlink ? encodeBacklink(await sealBacklink(group, backlink)) : [],
        backlink ? encodeJoins(joinsFor(state.current, backlink)) : [],
        proof ? encodeProof(proof) : [],
        await attestations.forMessage(group, data),
        sending ? encodeReportTag(reportTag(data)) : [],
        stamped ? encodeNotice(encodeStamped(stamped)) : [],
      ]),
    )
    const quiet = again?.silent ? { ...sending, silent: true } : sending
    const timed = expiresIn === undefined ? quiet : { ...quiet, expiresIn }
    const request = { method: 'send', epoch: group.epoch, idempotencyKey: randomId(), sending: timed } as const
    const missed = serverList.leafless(group)
    const partly = minus(accountsOf(serverList.absent(group)), [context.signer.did, ...missed])
    const pending: Pending = {
      ...{ request, message, completes: key, position: again?.position },
      ...(missed.length > 0 && { missedBy: missed }),
      ...(partly.length > 0 && { partlyMissedBy: partly }),
    }
    const dated = queue.writtenBy(state.current, key, state.now())
    // The message's key is used up, whether or not the server stores the message.
    await state.update(keysUsed(after), numbered, dated, queue.stage(pending), guard.noteEncryption())
  }
}
