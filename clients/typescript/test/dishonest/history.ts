// What a dishonest sharer, author or server can try against shared history. Erin is the newcomer.
import type { Conversation, Signer } from '@catbird/client'
import { randomId, toBase64, toUtf8 } from '../../src/base/bytes.js'
import { concat } from '../../src/base/tls.js'
import { sealShare, type Signed } from '../../src/catchup/share/file.js'
import { composeMessage, type Draft } from '../../src/content/compose.js'
import { contentId, roomUri } from '../../src/content/mimi.js'
import { composePointer } from '../../src/content/pointer.js'
import { putBytes } from '../../src/files/transfer.js'
import { encodeMessageId, encodeSentAgain } from '../../src/mls/header.js'
import { signNotice } from '../../src/protection/notice.js'
import { signProof } from '../../src/protection/proof.js'
import { engine } from './adversary.js'
import { tick, timestamp } from './logs.js'
import { answer, forge, install, SECRET, settled, shown, type Scene, type Trick } from './scene.js'
import type { Device } from './world.js'

const HOUR_MS = 3_600_000

type Joined = Scene & { erin: Device; erinChat: Conversation }

/** Alice turns the setting on, and adds Erin. `prepare` can give the server its lies first. */
async function withErin(scene: Scene, prepare?: (erin: Device) => void): Promise<Joined> {
  const { world, chat } = scene
  world.texts.set('', { writtenAt: tick(), readers: [] }) // No text is judged here.
  await chat.setProfile({ history: true })
  const erin = await install(world, world.erin)
  prepare?.(erin)
  await chat.add(erin.peer.did)
  const erinChat = await shown(world, erin, chat.id)
  await erinChat.accept()
  return { ...scene, erin, erinChat }
}

interface Forgery extends Omit<Draft<never>, 'text'> {
  /** The key that really signs it, and the account that its content names. */
  signedBy?: Signer
  names?: string
  edits?: string
  at?: number
  data?: Uint8Array
}

const idOf = ({ chat }: Scene, { author, data }: Pick<Signed, 'author' | 'data'>) =>
  contentId(data, author.did, roomUri(chat.id))

/** Returns an entry of a share that says `text`, from an hour ago. */
async function entry(scene: Scene, author: Signer, text: string, forgery: Forgery = {}): Promise<Signed> {
  const { signedBy = author, names = author.did, edits, at = tick() - HOUR_MS, expiresIn } = forgery
  const edit = edits === undefined ? undefined : { replaces: edits, order: 1 }
  const { data = composeMessage({ did: names, convoId: scene.chat.id }, { text, expiresIn }, edit).data } = forgery
  const proof = await signProof(engine, signedBy, idOf(scene, { author, data }), at)
  return { author, data, proof: proof ?? new Uint8Array() }
}

/** Sends one thread as a changed client would. */
async function send({ chat }: Scene, { client }: Device, to: Device, entries: Signed[]): Promise<void> {
  const { bytes, key } = await sealShare({ seq: 0, threads: [{ entries, hasAllVotes: false }] })
  const uploadId = await putBytes(client.gateway, bytes, { convoId: chat.id })
  const pointer = { to: [to.peer.did], uploadId, size: bytes.length, key }
  await client.gateway.call(
    'post',
    chat.id,
    randomId(),
    composePointer({ did: client.did, convoId: chat.id }, pointer),
    false,
  )
}

/** Reports whether Erin shows the secret. She fetches shares in order, so a last one shows that she is done. */
async function showsSecret(scene: Joined): Promise<boolean> {
  const { world, alice, erin, erinChat } = scene
  const timeline = await erinChat.timeline()
  const has = (text: string) => timeline.entries.some(found => found.kind === 'message' && found.text === text)
  const last = randomId()
  await send(scene, alice, erin, [await entry(scene, alice.signer, last)])
  await settled(world, () => has(last))
  timeline.close()
  return has(SECRET)
}

/** Reports whether Erin shows the secret after a share of Alice with this thread. */
const shares = (thread: (scene: Joined) => Promise<Signed>[] | Promise<Signed[]>) => async (before: Scene) => {
  const scene = await withErin(before)
  await send(scene, scene.alice, scene.erin, await Promise.all(await thread(scene)))
  return showsSecret(scene)
}

/** Returns a message of Alice that Erin has read in the log. */
async function readByErin({ world, chat, erinChat }: Joined) {
  const id = await chat.post('the door is open')
  await settled(world, () => erinChat.info.lastMessage?.id === id)
  for await (const message of erinChat.messages()) if (message.id === id) return message
  throw new Error('the conversation has ended')
}

/** Bob, who is neither an admin nor Erin's inviter, shares a message of his own. */
async function sharedByBob(scene: Joined): Promise<boolean> {
  await send(scene, scene.bob, scene.erin, [await entry(scene, scene.bob.signer, SECRET)])
  return showsSecret(scene)
}

const CHECK = 'catchup/share/check.ts'
const SHARING = 'state/sharing.ts'

export const HISTORY_TRICKS: Record<string, Trick> = {
  // A dishonest sharer
  sharedProofHolds: [
    ['protection/proof.ts', 'return holds ?', 'return true ?'],
    shares(s => [entry(s, s.bob.signer, SECRET, { signedBy: s.alice.signer })]),
  ],
  sharedKeyIsGenuine: [
    [CHECK, 'await receiver.isGenuine(author)', 'true'],
    shares(async s => [await entry(s, await forge(s.world.bob), SECRET)]),
  ],
  // Alice keeps Bob's proof of a message, and lets her own edit, with its files, stand in for the first version.
  leftOutVersionHasItsAuthorsEdit: [
    [CHECK, 'entry.author.did !== first.item.sender', 'false'],
    async before => {
      const s = await withErin(before)
      const genuine = await entry(s, s.bob.signer, 'hello')
      const edit = await entry(s, s.alice.signer, SECRET, { edits: idOf(s, genuine) })
      await send(s, s.alice, s.erin, [{ ...genuine, data: new Uint8Array() }, edit])
      return (await showsSecret(s)) || (await s.erinChat.entry(idOf(s, genuine))) !== undefined
    },
  ],
  sharerIsTheInviterOrAnAdmin: [
    [SHARING, 'isEntitled && isForDevice', 'isForDevice'],
    s => withErin(s).then(sharedByBob),
  ],
  shareNamesTheAccount: [
    [SHARING, 'to.includes(self) &&', ''],
    async before => {
      const s = await withErin(before)
      await send(s, s.alice, s.bob, [await entry(s, s.alice.signer, SECRET)])
      return showsSecret(s)
    },
  ],
  // Alice turns the setting on only afterwards.
  proofNeedsTheSetting: [
    ['send/proofs.ts', '!change.shareable || !sharesHistory(info) ||', ''],
    async before => {
      await before.bob.client.conversation(before.chat.id).post(SECRET)
      const s = await withErin(before)
      await s.chat.shareHistory([s.erin.peer.did])
      return showsSecret(s)
    },
  ],

  // A dishonest author, with the sharer's help
  sharedMessageIsEarlier: [
    [CHECK, 'time > joinedAt &&', 'false &&'],
    shares(s => [entry(s, s.carol, SECRET, { at: tick() + HOUR_MS })]),
  ],
  sharedContentNamesItsAuthor: [
    [CHECK, '|| !namesAuthor(contentOf(data), author.did, convoId)', ''],
    shares(s => [entry(s, s.carol, SECRET, { names: s.bob.peer.did })]),
  ],
  sharedMessageLasts: [
    [CHECK, '!mayHaveProof(meaning) ||', ''],
    shares(s => [entry(s, s.carol, SECRET, { expiresIn: 86_400 })]),
  ],
  sharedEditIsOfItsThread: [
    [CHECK, '&& verdict.meaning.target === first.id', ''],
    shares(async s => {
      const { id } = await readByErin(s)
      return [await entry(s, s.alice.signer, 'cover'), await entry(s, s.alice.signer, SECRET, { edits: id })]
    }),
  ],
  shareChangesNothingRead: [
    ['catchup/share/store.ts', 'await partToTake(scrollback, missed, row, joinedAt)', `'all'`],
    shares(async s => {
      const { id, data } = await readByErin(s)
      return [await entry(s, s.alice.signer, '', { data }), await entry(s, s.alice.signer, SECRET, { edits: id })]
    }),
  ],
  // A gap that the server causes is no reason to take an edit of a message that the device has read since it joined.
  shareChangesNothingSinceJoining: [
    ['catchup/share/store.ts', 'if (sentAt(first) <= joinedAt)', 'if (true)'],
    shares(async s => {
      const { id, data } = await readByErin(s)
      const { members, epoch } = s.convo.trunk
      s.convo.trunk.append({ messageType: 'app', epoch, sender: s.carol.did, message: toUtf8('noise'), members })
      s.world.server.announce(s.erin.peer)
      await settled(s.world, () => s.erinChat.info.gaps.length > 0)
      return [await entry(s, s.alice.signer, '', { data }), await entry(s, s.alice.signer, SECRET, { edits: id })]
    }),
  ],
  // Carol gives a new text the id of an earlier message, so that only later members would show it.
  duplicateHasTheSameContent: [
    ['receive/entries.ts', 'keys, since, data && { sender, data }', 'keys, since, undefined'],
    async ({ world, carol, chat, convo }) => {
      await world.adversary.follow(convo.trunk.entries)
      const [id, { members }] = [randomId(), convo.trunk]
      let group = world.adversary.spies.at(-1)?.group
      const copy = concat([encodeMessageId(id, undefined, 1), encodeSentAgain()])
      for (const [text, header] of [
        ['hello', encodeMessageId(id)],
        [SECRET, copy],
      ] as const) {
        const { message, group: next } = (await group?.encrypt(toUtf8(text), header)) ?? {}
        if (!message || !next) throw new Error('Carol has no keys')
        convo.trunk.append({ messageType: 'app', epoch: next.epoch, sender: carol.did, message, members })
        group = next
      }
      await chat.updateKeys() // It reads the log first.
      return chat.info.messageCount < 2
    },
  ],

  // A dishonest server, with the sharer's help
  sharedAuthorIsInTheRoster: [
    [CHECK, 'receiver.isInRoster(author.did)', 'true'],
    shares(async s => {
      s.convo.trunk.list([...s.convo.trunk.members, s.mallory.did])
      s.world.server.announce(s.erin.peer)
      return [await entry(s, s.mallory, SECRET)]
    }),
  ],
  inviterHasSignedTheWelcome: [
    [SHARING, 'arrival?.inviter ?? info.invitedBy', 'info.invitedBy'],
    s =>
      withErin(s, ({ peer }) => {
        peer.lies.view = view => {
          for (const member of view.members ?? []) member.addedBy = s.bob.peer.did
        }
      }).then(sharedByBob),
  ],
  // The server has the notice, but no entry of the log announces it.
  noticesOutrankAShare: [
    ['catchup/share/store.ts', '...(deleters.get(id) ?? []),', ''],
    async before => {
      const s = await withErin(before)
      const regret = await entry(s, s.bob.signer, SECRET)
      const target = idOf(s, regret)
      const notice = await signNotice(engine, s.bob.signer, s.chat.id, { kind: 'deletion', target })
      const notices = [{ sender: s.bob.peer.did, notice: toBase64(notice ?? new Uint8Array()), createdAt: timestamp() }]
      await showsSecret(s)
      answer(s.erin, { getNotices: { notices } })
      await send(s, s.alice, s.erin, [regret])
      return (await showsSecret(s)) || (await s.erinChat.entry(target)) !== undefined
    },
  ],
}
