// Measures the CPU time in Node to read one key update in a full tree, and to encode the state after it. core-crypto
// also encrypts that state, and puts it into an IndexedDB in memory.
import assert from 'node:assert/strict'
import { tsMls, type Engine, type Group } from '@catbird/client'
import { randomId } from '../src/base/bytes.js'
import { BRIEF, moduleOf } from './bench-figures.js'
import { Puppets } from './support/largegroup.js'
import { importClient } from './support/released.js'

const COMMITS = BRIEF ? 2 : 30

async function newDevice(engine: Engine) {
  const signer = await engine.createSigner(`did:plc:${randomId().slice(0, 24)}`, 'laptop')
  return { signer, keyPackage: await engine.createKeyPackage(signer) }
}

async function readerWith(engine: Engine) {
  const { keyPackage } = await newDevice(engine)
  let group: Group
  return {
    keyPackage: () => Promise.resolve(keyPackage.message),
    async join(welcome: Uint8Array) {
      group = (await engine.join(welcome, [keyPackage])).group
    },
    async process(message: Uint8Array) {
      const result = await group.process(message)
      assert(result.kind === 'commit')
      group = result.group
      group.encodeParts?.()
    },
  }
}

export async function commit(): Promise<void> {
  // Importing core-crypto adds globals, which the other figures must not see.
  const [{ createOpenMlsMember }, { GROUP_ID }] = [await import('./mls/openmls.js'), await import('./mls/support.js')]
  const [engine, released] = [await tsMls(), await (await importClient(moduleOf('release 0.7'))).tsMls()]
  for (const size of BRIEF ? [16] : [16, 200, 512]) {
    const wire = await createOpenMlsMember()
    const readers = {
      'release 0.7': await readerWith(released),
      current: await readerWith(engine),
      'core-crypto': wire,
    }
    const [creator, ...others] = await Promise.all(Array.from({ length: size - 3 }, () => newDevice(engine)))
    assert(creator && others[0])
    const group = await engine.createGroup(creator.signer, GROUP_ID)
    const { welcome = assert.fail() } = await group.commit(
      others.map(({ keyPackage }) => keyPackage.message),
      [],
    )
    const puppets = await Puppets.join(
      welcome,
      others[0].keyPackage,
      others.map(({ signer }) => signer),
    )
    for (let i = 0; i < size; i++) await puppets.updateKeys()
    const invitation = await puppets.add(await Promise.all(Object.values(readers).map(reader => reader.keyPackage())))
    const commits = []
    while (commits.length < 2 * COMMITS) commits.push((await puppets.updateKeys()).message)

    const times = []
    for (const [name, reader] of Object.entries(readers)) {
      await reader.join(invitation)
      for (const message of commits.slice(0, COMMITS)) await reader.process(message)
      const before = process.cpuUsage()
      for (const message of commits.slice(COMMITS)) await reader.process(message)
      const { user, system } = process.cpuUsage(before)
      times.push(`${name}: ${((user + system) / 1000 / COMMITS).toFixed(1)} ms`)
    }
    await wire.close?.()
    console.log(`reading a key update with ${String(size)} devices, CPU time in Node\n  ${times.join('; ')}`)
  }
}
