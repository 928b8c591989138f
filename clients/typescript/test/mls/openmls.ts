import assert from 'node:assert/strict'
import { fromHex, randomId, toUtf8 } from '../../src/base/bytes.js'
import { removeHeader, wire, wrapKeyPackage } from './corecrypto.js'
import { DEVICE_ID, newDid, type Change, type Member } from './member.js'
import { GROUP_ID } from './support.js'

const SUITE = wire.Ciphersuite.MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519
const { Basic } = wire.CredentialType

const groupId = () => new wire.ConversationId(fromHex(GROUP_ID))
const clientId = (did: string) => new wire.ClientId(toUtf8(`${did}#${DEVICE_ID}`))

export async function createOpenMlsMember(): Promise<Member> {
  const did = newDid()
  const databaseName = randomId()
  const client = await wire.CoreCrypto.init({
    databaseName,
    key: new wire.DatabaseKey(new Uint8Array(32)),
    clientId: clientId(did),
    ciphersuites: [SUITE],
    nbKeyPackage: 1,
  })
  const sent: Change[] = []
  await client.provideTransport({
    async sendCommitBundle({ commit, welcome, groupInfo }) {
      sent.push({
        message: commit.slice(),
        welcome: welcome?.copyBytes(),
        groupInfo: groupInfo.payload.copyBytes(),
      })
      return 'success'
    },
    sendMessage: () => assert.fail('unexpected message'),
    prepareForTransport: () => assert.fail('unexpected history secret'),
  })

  async function change(operation: (context: wire.CoreCryptoContext) => Promise<unknown>) {
    await client.transaction(operation)
    assert.equal(sent.length, 1)
    return sent.pop()!
  }

  return {
    kind: 'openmls',
    did,
    async keyPackage() {
      const [keyPackage] = await client.transaction(c => c.clientKeypackages(SUITE, Basic, 1))
      return wrapKeyPackage(keyPackage!)
    },
    async join(welcome) {
      await client.transaction(c => c.processWelcomeMessage(new wire.Welcome(welcome)))
    },
    joinExternally: groupInfo =>
      change(c => c.joinByExternalCommit(new wire.GroupInfo(removeHeader(groupInfo)), Basic)),
    commit: (add, remove) =>
      change(c => {
        if (add.length > 0) return c.addClientsToConversation(groupId(), add.map(removeHeader))
        if (remove.length === 0) return c.updateKeyingMaterial(groupId())
        return c.removeClientsFromConversation(
          groupId(),
          remove.map(member => clientId(member.did)),
        )
      }),
    encrypt: data => client.transaction(c => c.encryptMessage(groupId(), data)),
    process: async message => (await client.transaction(c => c.decryptMessage(groupId(), message))).message,
    async close() {
      await client.close()
      indexedDB.deleteDatabase(databaseName)
    },
  }
}
