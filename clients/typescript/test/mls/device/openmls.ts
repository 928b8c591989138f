import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { removeHeader, wire, wrapKeyPackage } from '../corecrypto.js'
import { Reader, sha256, text, utf8 } from './formats.js'
import type { Library, Submit } from './library.js'

const SUITE = wire.Ciphersuite.MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519
const { Basic } = wire.CredentialType
export const FIXED_LABEL = 'exporter'

/** core-crypto shows a leaf's signature key only as its thumbprint (RFC 7638). */
function thumbprint(key: Uint8Array) {
  const jwk = JSON.stringify({ crv: 'Ed25519', kty: 'OKP', x: Buffer.from(key).toString('base64url') })
  return Buffer.from(sha256(utf8(jwk))).toString('base64url')
}

/** OpenMLS. Its wrapper, core-crypto, cannot set capabilities, extensions or the label of the exporter. */
export class OpenMls implements Library {
  #groupId: Uint8Array = new Uint8Array()

  private constructor(
    private readonly client: wire.CoreCrypto,
    readonly signatureKey: Uint8Array,
  ) {}

  static async open(this: void, identity: string) {
    const client = await wire.CoreCrypto.init({
      databaseName: randomUUID(),
      key: new wire.DatabaseKey(new Uint8Array(32)),
      clientId: new wire.ClientId(utf8(identity)),
      ciphersuites: [SUITE],
      nbKeyPackage: 0,
    })
    return new OpenMls(client, await client.clientPublicKey(SUITE, Basic))
  }

  get #id() {
    return new wire.ConversationId(this.#groupId)
  }

  async keyPackages(count: number) {
    return (await this.client.transaction(c => c.clientKeypackages(SUITE, Basic, count))).map(wrapKeyPackage)
  }

  create(groupId: Uint8Array) {
    this.#groupId = groupId
    return this.client.transaction(c => c.createConversation(this.#id, Basic, { ciphersuite: SUITE }))
  }

  async join(welcome: Uint8Array) {
    const { id } = await this.client.transaction(c => c.processWelcomeMessage(new wire.Welcome(welcome)))
    this.#groupId = id.copyBytes()
  }

  joinExternally(groupInfo: Uint8Array, _tree: unknown, submit: Submit) {
    this.#groupId = new Reader(groupInfo.slice(8)).vector() // after the header, the version and the cipher suite
    return this.#change(submit, c => c.joinByExternalCommit(new wire.GroupInfo(removeHeader(groupInfo)), Basic))
  }

  commit(add: Uint8Array[], remove: string[], submit: Submit) {
    return this.#change(submit, c => {
      if (add.length > 0) return c.addClientsToConversation(this.#id, add.map(removeHeader))
      const clients = remove.map(identity => new wire.ClientId(utf8(identity)))
      return clients.length > 0 ? c.removeClientsFromConversation(this.#id, clients) : c.updateKeyingMaterial(this.#id)
    })
  }

  encrypt(data: Uint8Array) {
    return this.client.transaction(c => c.encryptMessage(this.#id, data))
  }

  async process(bytes: Uint8Array) {
    const { message, senderClientId } = await this.client.transaction(c => c.decryptMessage(this.#id, bytes))
    return message && senderClientId && { sender: text(senderClientId.copyBytes()), data: message }
  }

  epoch() {
    return this.client.conversationEpoch(this.#id)
  }

  async leaves() {
    const found = await this.client.getDeviceIdentities(this.#id, await this.client.getClientIds(this.#id))
    return found.map(leaf => ({
      identity: leaf.clientId,
      hasKey: (key: Uint8Array) => leaf.thumbprint === thumbprint(key),
    }))
  }

  exportKey(label: string) {
    assert.equal(label, FIXED_LABEL, 'core-crypto has only one exporter label')
    return this.client.exportSecretKey(this.#id, 32)
  }

  close() {
    return this.client.close()
  }

  async #change(submit: Submit, operation: (context: wire.CoreCryptoContext) => Promise<unknown>) {
    let refusal: unknown
    await this.client.provideTransport({
      async sendCommitBundle({ commit, welcome, groupInfo }) {
        try {
          await submit({
            commit: commit.slice(),
            groupInfo: groupInfo.payload.copyBytes(),
            welcome: welcome?.copyBytes(),
          })
          return 'success'
        } catch (error) {
          refusal = error
          return { abort: { reason: String(error) } }
        }
      },
      sendMessage: () => assert.fail('unexpected message'),
      prepareForTransport: () => assert.fail('unexpected history secret'),
    })
    try {
      await this.client.transaction(operation)
    } catch (error) {
      throw refusal ?? error
    }
  }
}
