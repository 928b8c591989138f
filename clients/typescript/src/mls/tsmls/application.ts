// Application messages (RFC 9420, section 6.3). ts-mls needs the ratchets of all leaves for each message and
// copies the content five times. These functions need one ratchet, and copy the content twice.
import type * as mls from 'ts-mls'
import { contramapBufferEncoders, type BufferEncoder } from 'ts-mls/codec/tlsEncoder.js'
import { lengthEncoder, varLenDataEncoder } from 'ts-mls/codec/variableLength.js'
import { deriveTreeSecret } from 'ts-mls/crypto/kdf.js'
import { framedContentTBSEncoder, toTbs } from 'ts-mls/framedContent.js'
import { mlsMessageEncoder } from 'ts-mls/message.js'
import {
  decodePrivateMessageContent,
  decryptSenderData,
  encodePrivateContentAAD,
  encryptSenderData,
  privateMessageContentEncoder,
} from 'ts-mls/privateMessage.js'
import { deriveKey, derivePrivateMessageNonce } from 'ts-mls/secretTree.js'
import type { ReuseGuard } from 'ts-mls/sender.js'
import { equal, toUtf8 } from '../../base/bytes.js'
import { verifyEd25519 } from '../../base/crypto.js'
import { RATCHET_STEPS, type Setup } from './config.js'
import type { Epoch } from './epoch.js'
import type { Ratchet, Ratchets } from './ratchets.js'
import { invalid } from './wire.js'

const MAX_RATCHET_STEPS = 1_000_000
const STEPS_BETWEEN_YIELDS = 2048
/** Room for what a message adds to its signed content: the padding, the signature, the tag and the sender data. */
const OVERHEAD_BYTES = 512
const SIGNATURE_LABEL = toUtf8('MLS 1.0 FramedContentTBS')

/** The length of an encoded value, and a function that writes it. */
type Encoded = ReturnType<BufferEncoder<unknown>>

export async function encryptApplication(
  { suite, config }: Setup,
  { state }: Epoch,
  ratchets: Ratchets,
  applicationData: Uint8Array,
  authenticatedData: Uint8Array,
) {
  const {
    groupContext,
    keySchedule,
    privatePath: { leafIndex },
  } = state
  const contentType = 'application'
  const header = { groupId: groupContext.groupId, epoch: groupContext.epoch, contentType, authenticatedData } as const

  // One buffer holds the signed content, then the plaintext, then the message.
  const signed = signedContent(groupContext, leafIndex, applicationData, authenticatedData)
  const buffer = new Uint8Array(signed[0] + OVERHEAD_BYTES)
  const signature = await suite.signature.sign(state.signaturePrivateKey, write(signed, buffer))
  const content = { contentType, applicationData, auth: { contentType, signature } } as const
  const plaintext = write(privateMessageContentEncoder(config.paddingConfig)(content), buffer)

  const { ratchet, replace } = ratchets.application(leafIndex)
  const reuseGuard = suite.rng.randomBytes(4) as ReuseGuard
  const { key, nonce, next } = await consume(suite, ratchet, reuseGuard)
  const ciphertext = await suite.hpke.encryptAead(key, nonce, encodePrivateContentAAD(header), plaintext)
  const senderData = { leafIndex, generation: ratchet.generation, reuseGuard }
  const encryptedSenderData = await encryptSenderData(
    keySchedule.senderDataSecret,
    senderData,
    header,
    ciphertext,
    suite,
  )
  const privateMessage = { ...header, encryptedSenderData, ciphertext }
  return {
    message: write(mlsMessageEncoder({ version: 'mls10', wireformat: 'mls_private_message', privateMessage }), buffer),
    ratchets: replace(next),
  }
}

export async function decryptApplication(
  { suite }: Setup,
  epoch: Epoch,
  ratchets: Ratchets,
  message: mls.PrivateMessage,
  maxSteps: number,
) {
  const { groupContext, keySchedule } = epoch.state
  if (!equal(message.groupId, groupContext.groupId)) throw invalid('the message belongs to another group')
  if (message.epoch !== groupContext.epoch) throw invalid('the message belongs to another epoch')
  const senderData = await decryptSenderData(message, keySchedule.senderDataSecret, suite)
  const sender = senderData && epoch.leaf(senderData.leafIndex)
  if (!sender) throw invalid('the sender is not in the group')

  const { ratchet: unused, replace } = ratchets.application(sender.index)
  const ratchet = await advance(suite, unused, senderData.generation, maxSteps)
  const { key, nonce, next } = await consume(suite, ratchet, senderData.reuseGuard)
  const plaintext = await suite.hpke.decryptAead(key, nonce, encodePrivateContentAAD(message), message.ciphertext)
  const content = decodePrivateMessageContent('application')(plaintext, 0)?.[0]
  if (content?.contentType !== 'application') throw invalid('the content of the message is malformed')

  const signed = signedContent(groupContext, sender.index, content.applicationData, message.authenticatedData)
  if (!(await verifyEd25519(sender.signatureKey, write(signed), content.auth.signature)))
    throw invalid('the signature of the message is invalid')
  return { sender, data: content.applicationData, ratchets: replace(next) }
}

/** Returns how far a ratchet may advance for one message after `skipped` missed entries of the log. */
export const stepLimit = (skipped = 0) => Math.min(RATCHET_STEPS + (skipped > 0 ? skipped : 0), MAX_RATCHET_STEPS)

async function advance(suite: mls.CiphersuiteImpl, from: Ratchet, target: number, maxSteps: number): Promise<Ratchet> {
  if (target < from.generation) throw invalid('the key of the message has already been used')
  if (target - from.generation > maxSteps) throw invalid('the message is too far ahead of the ratchet of its sender')
  let ratchet = from
  for (let steps = 1; ratchet.generation < target; steps++) {
    ratchet = await step(suite, ratchet)
    // A call of Web Crypto lets the event loop run. Unlike a timer, it is not delayed in a background tab.
    if (steps % STEPS_BETWEEN_YIELDS === 0) await crypto.subtle.digest('SHA-256', new Uint8Array(1))
  }
  return ratchet
}

const step = async ({ kdf }: mls.CiphersuiteImpl, { secret, generation }: Ratchet): Promise<Ratchet> => ({
  secret: await deriveTreeSecret(secret, 'secret', generation, kdf.size, kdf),
  generation: generation + 1,
})

const consume = async (suite: mls.CiphersuiteImpl, ratchet: Ratchet, reuseGuard: ReuseGuard) => ({
  key: await deriveKey(ratchet.secret, ratchet.generation, suite),
  nonce: await derivePrivateMessageNonce(ratchet.secret, ratchet.generation, reuseGuard, suite),
  next: await step(suite, ratchet),
})

/** Encodes the SignContent of a message without an intermediate copy of its FramedContentTBS. */
function signedContent(
  context: mls.GroupContext,
  leafIndex: number,
  applicationData: Uint8Array,
  authenticatedData: Uint8Array,
): Encoded {
  const { groupId, epoch } = context
  const sender = { senderType: 'member', leafIndex } as const
  const content = { contentType: 'application', groupId, epoch, sender, applicationData, authenticatedData } as const
  const tbs = framedContentTBSEncoder(toTbs(content, 'mls_private_message', context))
  const encoder = contramapBufferEncoders(
    [varLenDataEncoder, lengthEncoder, () => tbs],
    (length: number) => [SIGNATURE_LABEL, length, undefined] as const,
  )
  return encoder(tbs[0])
}

/** Replaces the content of `buffer`. The encoders of ts-mls expect zeros where they leave padding. */
function write([length, writeTo]: Encoded, buffer = new Uint8Array(length)) {
  writeTo(0, buffer.fill(0).buffer)
  return buffer.subarray(0, length)
}
