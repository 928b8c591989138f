// The bookmarks of docs/protocol.md.
import assert from 'node:assert/strict'
import { createPublicKey, verify } from 'node:crypto'
import { concat, Reader, sha256, text, utf8, vector, type Roles } from './formats.js'

const PERMISSIONS = ['members', 'admins'] as const

export interface Roster extends Pick<Roles, 'admins' | 'add' | 'remove' | 'profile'> {
  members: string[]
  replaces: string
}

export interface Signer {
  deviceId: string
  signatureKey: Uint8Array
  sign(data: Uint8Array): Promise<Uint8Array>
}

const contentOf = (convoId: string, roster: Uint8Array) =>
  concat(Uint8Array.of(1), vector(utf8(convoId)), sha256(roster))

/** SignContent of RFC 9420, section 5.1.2. */
const labeled = (content: Uint8Array, label = 'bookmark') =>
  concat(vector(utf8(`MLS 1.0 blue.catbird.mls.${label}`)), vector(content))

export async function writeBookmark(convoId: string, fields: Roster, signer: Signer) {
  const accounts = (dids: string[]) => vector(concat(...dids.toSorted().map(did => vector(utf8(did)))))
  const permissions = Uint8Array.from([fields.add, fields.remove, fields.profile], p => PERMISSIONS.indexOf(p))
  const roster = concat(accounts(fields.members), accounts(fields.admins), permissions, vector(utf8(fields.replaces)))
  const content = contentOf(convoId, roster)
  const rest = [utf8(signer.deviceId), signer.signatureKey, await signer.sign(labeled(content))]
  return { roster, bookmark: concat(content, ...rest.map(vector)) }
}

/** Checks the id, the hash and the signatures. */
export function readBookmark(convoId: string, bookmark: Uint8Array, roster: Uint8Array) {
  const [reader, content] = [new Reader(bookmark), contentOf(convoId, roster)]
  assert.deepEqual(reader.bytes(content.length), content)
  const [deviceId, signatureKey, signature] = [text(reader.vector()), reader.vector(), reader.vector()]
  const jwk = { kty: 'OKP', crv: 'Ed25519', x: Buffer.from(signatureKey).toString('base64url') }
  const key = createPublicKey({ key: jwk, format: 'jwk' })
  assert(verify(null, labeled(content), key, signature))
  const signedIn = reader.bytes(40)
  assert(verify(null, labeled(concat(content, signedIn), 'bookmarkEpoch'), key, reader.vector()))
  if (!reader.done) {
    const former = vector(reader.vector())
    assert(verify(null, labeled(concat(content, former), 'bookmarkFormer'), key, reader.vector()))
  }

  const fields = new Reader(roster)
  const permission = () => PERMISSIONS[fields.byte()] ?? assert.fail('unknown permission')
  const accounts = () => {
    const dids = []
    for (const list = new Reader(fields.vector()); !list.done;) dids.push(text(list.vector()))
    return dids
  }
  const lists = { members: accounts(), admins: accounts() }
  const policy = { add: permission(), remove: permission(), profile: permission() }
  const found: Roster = { ...lists, ...policy, replaces: text(fields.vector()) }
  assert(reader.done && fields.done, 'there are trailing bytes')
  return { deviceId, signatureKey, roster: found }
}
