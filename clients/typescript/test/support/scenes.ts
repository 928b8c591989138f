// A scene is what released clients have left on their devices and on the server. test/stores/record-scenes.ts plays them.
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { tsMls, type DeviceRecord } from '@catbird/client'
import { readScene } from '../stores/scenefile.js'
import { copyableStore, recordsOf } from './clients.js'
import { Past, withLastingPackages } from './past.js'
import { Repeater, type Write } from './repeater.js'

export interface Scene<Notes> {
  /** What the test must know, such as the conversation's id. */
  notes: Notes
  devices: Record<string, { did: string; deviceId: string; values: [string, Uint8Array][] }>
  /** The device records in each account's repository. */
  records: Record<string, [string, DeviceRecord][]>
  requests: (Write & { at: number })[]
  endedAt: number
}

/**
 * Brings the server to the end of a scene, and moves the clocks to that moment for the rest of the test. A scene has
 * its own accounts, so it serves one test, which no other may run beside.
 */
export async function replayScene<Notes = { id: string }>(t: TestContext, name: string) {
  const { notes, devices, records, requests, endedAt } = readScene(name) as Scene<Notes>
  const [past, repeater, engine] = [new Past(), new Repeater(), withLastingPackages(await tsMls())]
  for (const [did, list] of Object.entries(records)) for (const entry of list) recordsOf(did).set(...entry)
  for (const request of requests) await past.write(request.at, () => repeater.repeat(request))
  past.enter(t, endedAt, repeater.fetch)

  /** Returns the options of a recorded device, with a new copy of its store. */
  const device = (name: string) => {
    const { did, deviceId, values } = devices[name] ?? assert.fail(`the scene has no device ${name}`)
    return { did, deviceId, store: copyableStore(new Map(values)), engine, protection: 'preferred' as const }
  }
  /** Returns the options of a new device of the same account. */
  const phoneOf = (name: string) => ({ ...device(name), deviceId: 'phone', store: copyableStore() })
  return { ...notes, device, phoneOf }
}
