// What users and the operators of a PDS do to accounts.
import type { Account, Network } from './network.js'

export const deactivate = ({ agent }: Account) => agent.call('com.atproto.server.deactivateAccount', {}, {})
export const activate = ({ agent }: Account) => agent.call('com.atproto.server.activateAccount')

export async function takeDown(network: Network, { did, pds }: Account): Promise<void> {
  const input = { subject: { $type: 'com.atproto.admin.defs#repoRef', did }, takedown: { applied: true } }
  const headers = { authorization: `Basic ${btoa(`admin:${network.adminPassword}`)}` }
  await network.newAgent(pds).call('com.atproto.admin.updateSubjectStatus', {}, input, { headers })
}

export async function deleteAccount(network: Network, { did, pds, password }: Account): Promise<void> {
  const token = await network.control('emailToken', pds, did, 'delete_account')
  await network.newAgent(pds).call('com.atproto.server.deleteAccount', {}, { did, password, token })
}

/** Moves an account with its repository to the other PDS, which gives it a new signing key. */
export async function move(network: Network, account: Account): Promise<Account> {
  const { agent: old, did, handle, password } = account
  const pds = account.pds === 0 ? 1 : 0
  const agent = network.newAgent(pds)

  const { data: server } = await agent.call<{ did: string }>('com.atproto.server.describeServer')
  const params = { aud: server.did, lxm: 'com.atproto.server.createAccount' }
  const { data: proof } = await old.call<{ token: string }>('com.atproto.server.getServiceAuth', params)
  const headers = { authorization: `Bearer ${proof.token}` }
  // After createAccount, an agent follows the DID document, which still names the old PDS.
  await network.newAgent(pds).createAccount({ did, handle, password, email: `${handle}@mail.test` }, { headers })
  await agent.login({ identifier: did, password })

  const { data: repository } = await old.call('com.atproto.sync.getRepo', { did })
  await agent.call('com.atproto.repo.importRepo', {}, repository, { encoding: 'application/vnd.ipld.car' })

  const { data: credentials } = await agent.call<object>('com.atproto.identity.getRecommendedDidCredentials')
  const token = await network.control('emailToken', account.pds, did, 'plc_operation')
  const { data: signed } = await old.call('com.atproto.identity.signPlcOperation', {}, { ...credentials, token })
  await agent.call('com.atproto.identity.submitPlcOperation', {}, signed)

  const moved = { agent, did, handle, password, pds } as const
  await activate(moved)
  await deactivate(account)
  return moved
}
