// tier: more, mls
// The server and the client get the same mutated input. Whatever the server accepts, the client must process, and
// both must read the same in it. SEED selects other mutations.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Engine } from '@catbird/client'
import { signWithLabel } from 'patched-ts-mls/crypto/signature.js'
import { defaultLifetime, generateKeyPackage } from 'patched-ts-mls/index.js'
import { fromBase64, fromHex, toHex, toUtf8 } from '../../../src/base/bytes.js'
import { concat, vector } from '../../../src/base/tls.js'
import * as mimi from '../../../src/content/mimi.js'
import { parseHeader } from '../../../src/mls/header.js'
import { capabilities } from '../../../src/mls/tsmls/config.js'
import { decodeAs, engine, GROUP_ID, newSigner, suite } from '../support.js'
import { mutatedContent } from './content.js'
import { pack } from './forge.js'
import { CREATOR, ForgedGroup } from './group.js'
import { Mutations, numbers, uint16 } from './mutations.js'
import { Server } from './server.js'
import { importClient, releasedUrl } from '../../support/released.js'
import { LONG, long } from '../../support/tier.js'

const SEED = process.env.SEED ?? '1'
const SCALE = LONG ? 10 : 1

const releasedEngine = async () => (await (await importClient(releasedUrl())).tsMls()) as Required<Engine>

function start(t: TestContext) {
  const server = new Server()
  t.after(() => {
    server.close()
  })
  return { server, random: new Mutations(`${t.name}/${SEED}`) }
}

/** `step` reports whether it had something to compare, which at least a tenth of the steps must have. */
async function repeat(t: TestContext, steps: number, step: () => Promise<boolean>) {
  let compared = 0
  for (let i = 1; i <= steps * SCALE; i++) {
    try {
      compared += Number(await step())
    } catch (cause) {
      throw new Error(`seed ${SEED}, step ${String(i)}`, { cause })
    }
  }
  t.diagnostic(`compared ${String(compared)} of ${String(steps * SCALE)}`)
  assert(compared >= (steps * SCALE) / 10)
}

async function forgeChanges(t: TestContext, isProtected: boolean, client?: Required<Engine>) {
  const { server, random } = start(t)
  const forged = await new ForgedGroup(server, random, isProtected, client).create()
  await repeat(t, 100, async () => {
    const { accepted } = forged.counts
    await forged.step()
    return forged.counts.accepted > accepted
  })
  t.diagnostic(JSON.stringify(forged.counts))
  for (const [name, count] of Object.entries(forged.counts)) assert(count > 0, `no ${name}`)
}

test('the client follows every commit and proposal that package mls accepts', t => forgeChanges(t, false))

test('the client follows every commit and proposal that a protected conversation accepts', t => forgeChanges(t, true))

test('so does a client of the previous release', long, async t => forgeChanges(t, true, await releasedEngine()))

/** Encodes a key package without ts-mls. Its parts change before they are signed. */
async function mutatedKeyPackage(random: Mutations) {
  const { did, deviceId, signatureKey, privateKey } = await newSigner()
  const sign = async (label: string, ...parts: ArrayLike<number>[]) => {
    const signed = concat(parts.map(part => (random.chance(0.03) ? random.bytes(concat([part])) : part)))
    return concat([signed, vector(await signWithLabel(privateKey, label, signed, suite.signature))])
  }
  const list = (...values: number[]) => numbers(random.list(values, () => random.value()))
  const [inLeaf, inPackage] = [random.some(2, () => random.value()), random.some(2, () => random.value())]
  const extensions = (types: number[]) => vector(concat(types.flatMap(type => [uint16(type), vector(random.data())])))
  const leaf = await sign(
    'LeafNodeTBS',
    vector(random.data(32)),
    vector(signatureKey),
    concat([uint16(1), random.vector(toUtf8(`${did}#${deviceId}`))]),
    ...[list(1), list(1), list(0xf0c1, ...inLeaf, ...inPackage), list(), list(1)],
    concat([[1], new Uint8Array(8), [random.between(1, 255)], random.data(7)]),
    extensions(inLeaf),
  )
  const keyPackage = await sign('KeyPackageTBS', [0, 1, 0, 1], vector(random.data(32)), leaf, extensions(inPackage))
  return concat([[0, 1, 0, 5], keyPackage])
}

test('the client can add every key package that the server accepts', async t => {
  const { server, random } = start(t)
  const group = await engine.createGroup(await newSigner(), GROUP_ID)
  await repeat(t, 300, async () => {
    const data = await mutatedKeyPackage(random)
    const { error, leaves } = await server.read({ kind: 'keyPackage', data })
    if (error) return false
    assert.deepEqual(await engine.checkKeyPackages([data], { now: Date.now(), group }), [undefined])
    const owner = engine.keyPackageOwner(data)
    assert.deepEqual([{ ...owner, index: 0, signatureKey: toHex(owner.signatureKey) }], leaves)
    assert(engine.supportsProtection(data))
    return true
  })
})

test('a key package with unknown versions is left out while another device cannot read it', async () => {
  const [now, group] = [Date.now(), await engine.createGroup(await newSigner(), GROUP_ID)]
  async function keyPackageWith(device: string, changed: Partial<typeof capabilities>) {
    const credential = { credentialType: 'basic', identity: toUtf8(`did:example:a#${device}`) } as const
    const created = await generateKeyPackage(credential, { ...capabilities, ...changed }, defaultLifetime, [], suite)
    return pack({ wireformat: 'mls_key_package', keyPackage: created.publicPackage })
  }
  const old = await keyPackageWith('old', { extensions: [0xf0c0, 0xf0c1] })
  const data = await keyPackageWith('new', { versions: ['mls10', '2' as 'mls10'] })
  assert.deepEqual(await engine.checkKeyPackages([data], { now, group }), [undefined])
  const [together, other] = await engine.checkKeyPackages([data, old], { now, group })
  const [later] = await engine.checkKeyPackages([data], { now, group: (await group.commit([old], [])).group })
  for (const reason of [together, later]) assert.match(reason ?? '', /lists a protocol version/)
  assert.equal(other, undefined)
})

/** Encodes a private message again, sometimes with other bytes in its header. */
function reframed(random: Mutations, message: Uint8Array) {
  const { authenticatedData, encryptedSenderData, ciphertext } = decodeAs('mls_private_message', message).privateMessage
  const epoch = [0, 0, 0, 0, 0, 0, 0, 1]
  const type = random.chance(0.1) ? random.between(0, 4) : 1
  const header = concat([
    [0, 1, 0, 2],
    random.vector(fromHex(GROUP_ID)),
    epoch,
    [type],
    random.vector(authenticatedData),
  ])
  const framed = concat([header, vector(encryptedSenderData), vector(ciphertext)])
  return random.chance(0.2) ? random.bytes(framed, header.length) : framed
}

for (const [name, isProtected, load] of [
  ['the client', false, () => Promise.resolve(engine)],
  ['a client of the previous release', true, releasedEngine],
] as const)
  test(`the server finds the report tag of every message that ${name} decrypts`, async t => {
    const [{ server, random }, client] = [start(t), await load()]
    await new ForgedGroup(server, random, isProtected).create()
    const keyPackage = await client.createKeyPackage(await newSigner())
    const { group, welcome } = await (
      await engine.createGroup(await newSigner(), GROUP_ID)
    ).commit([keyPackage.message], [])
    const { group: reader } = await client.join(welcome ?? assert.fail('no welcome'), [keyPackage])
    await repeat(t, 300, async () => {
      const { message } = await group.encrypt(toUtf8('text'), random.authenticatedData())
      const data = reframed(random, message)
      const { error, tag, isProposal } = await server.read({ kind: 'message', data, sender: CREATOR })
      if (error) return false
      const header = parseHeader(data)
      if (header) assert.equal(header.isProposal, isProposal)
      if (!(await reader.process(data).catch(() => undefined))) return false
      // The header that the reader has verified is the one that was sent.
      const { reportTag } = parseHeader(message) ?? assert.fail('no header')
      assert.equal(tag, reportTag?.length === 32 ? toHex(reportTag) : undefined)
      if (client === engine) assert.deepEqual(header, parseHeader(message))
      return true
    })
  })

test('the operator sees the text and the files of all content that the client shows', async t => {
  const { server, random } = start(t)
  await new ForgedGroup(server, random, false).create()
  // The two replace invalid UTF-8 with different numbers of characters, and only the client drops a byte order mark.
  const visible = (text: string) => text.replaceAll(/[\ufffd\ufeff]/g, '')
  await repeat(t, 1000, async () => {
    const data = mutatedContent(random, CREATOR, GROUP_ID)
    const content = await Promise.resolve(data)
      .then(mimi.decodeContent)
      .catch(() => undefined)
    if (!content || !mimi.isFrom(content, CREATOR, GROUP_ID)) return false
    const { error, tag, text, files = [] } = await server.read({ kind: 'content', data, sender: CREATOR })
    assert.deepEqual([error, tag], [undefined, toHex(mimi.reportTag(data))], toHex(data))
    for (const line of visible(mimi.textOf(content.part)).split('\n')) assert(visible(text).includes(line), toHex(data))
    const found = files.map(f => [f.url, f.size, ...[f.key, f.nonce].map(b => toHex(fromBase64(b ?? '')))].join())
    for (const { url, size, key, nonce } of mimi.externalParts(content.part))
      assert(found.includes([url, size, toHex(key), toHex(nonce)].join()), toHex(data))
    return true
  })
})
