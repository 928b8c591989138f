// setPublicProfile() with a PDS that fails. The chat app's tests use the reference PDS.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { getPublicProfile, setPublicProfile } from '@catbird/client/atproto'

const did = 'did:plc:aaaaaaaaaaaaaaaaaaaaaaaa'

test('a profile that cannot be read is not overwritten', async () => {
  for (const [status, body] of [
    [500, { error: 'InternalServerError' }],
    [200, {}],
    [200, { cid: 'one' }],
    [200, { value: { description: 'Climbs' } }],
  ] as const) {
    const methods: (string | undefined)[] = []
    const fetchHandler = (_: string, { method }: RequestInit) => {
      methods.push(method)
      return Promise.resolve(Response.json(body, { status }))
    }
    await assert.rejects(setPublicProfile({ did, fetchHandler }, { displayName: 'Gina' }))
    assert.deepEqual(methods, ['GET'])
  }
})

test('a profile at a PDS that must not be contacted is not taken for an empty one', async () => {
  const service = [{ id: '#atproto_pds', serviceEndpoint: 'http://127.0.0.1' }]
  const fetch = () => Promise.resolve(Response.json({ id: did, service }))
  await assert.rejects(getPublicProfile(did, { plcDirectory: 'http://127.0.0.1', fetch }), /has no PDS/)
})

test('a public picture has up to 1,000,000 bytes', async () => {
  const agent = { did, fetchHandler: () => Promise.resolve(Response.json({ cid: 'one', value: {}, blob: {} })) }
  const set = (size: number) => setPublicProfile(agent, { picture: { type: 'image/jpeg', data: new Uint8Array(size) } })
  await set(1_000_000)
  await assert.rejects(set(1_000_001), { code: 'MessageTooLarge' })
})
