// Opens and replays what test/stores/record-timelines.js has recorded.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { indexedDBStore, sqliteStore, type Options, type SharedLink, type Store } from '@catbird/client'
import { fileStore, nodeSqlite } from '@catbird/client/node'
import { provideIndexedDB, restoreFiles, restoreIndexedDB, type Database, type Files } from '../stores/containers.js'
import { newDirectory } from './clients.js'
import { Repeater, type Write } from './repeater.js'
import { editing } from './updates.js'

export interface Recording {
  /** The start of its DIDs. */
  prefix: string
  /**
   * Release 0.3 has no club, and no store of Carol. The choir and Heidi's stores begin with release 0.6, and the hike,
   * Ivy and Judy with release 0.7.
   */
  convos: Record<'protected' | 'plain' | 'direct' | 'invitation' | 'club' | 'choir' | 'hike', string>
  stores: Record<'alice' | 'bob' | 'carol' | 'heidi' | 'heidisPushes' | 'ivy' | 'judy', Files | Database>
  archive: { code: string; content: string }
  /** Since release 0.5, where Alice also has an automatic backup under the archive's code. */
  link: SharedLink
  /** The ids of the choir's messages, the seqs of those that Heidi's app has not read, and her checkpoint's server. */
  choir: Record<'closed' | 'poll' | 'anew' | 'mention', string> & { pushed: [number, number, number]; service: string }
  /** The ids of the hike's pinned message and of its poll. */
  hike: Record<'meeting' | 'route', string>
  /** The createdAt of each entry, by conversation and seq. */
  times: Record<string, Record<number, string>>
  requests: Write[]
}

const read = (commit: string): Recording => ({
  prefix: 'did:plc:timeline',
  ...JSON.parse(readFileSync(`test/stores/${commit}.json`, 'utf8')),
})

export const RECORDINGS = {
  '0.3': read('7100726'),
  '0.4': read('0905592b'),
  '0.5': read('a819d140'),
  '0.6': read('eee38e57'),
  '0.7': read('81a34f25'),
}

async function restore(t: TestContext, dump: Files | Database): Promise<Store> {
  const directory = newDirectory()
  if (typeof dump.version === 'number') {
    t.after(provideIndexedDB())
    await restoreIndexedDB(directory, dump as Database)
    return { ...indexedDBStore(directory), sharedName: undefined } // Node has only one tab.
  }
  restoreFiles(directory, dump as Files)
  return 'catbird.db' in dump ? sqliteStore(join(directory, 'catbird.db'), nodeSqlite()) : fileStore(directory)
}

/** Returns the options of a recorded device, with a new copy of its store. Bob's is encrypted. */
export async function recorded(
  t: TestContext,
  { prefix, stores }: Recording,
  name: keyof Recording['stores'],
): Promise<Partial<Options>> {
  return {
    did: prefix + name,
    store: await restore(t, stores[name]),
    storeKey: name === 'bob' ? new Uint8Array(32).fill(7) : undefined,
    identity: { verify: async () => true },
  }
}

const replays = new Map<Recording, Promise<typeof fetch>>()

/**
 * Repeats the recorded requests, once. The server assigns new times and upload ids, so the clients must use the
 * returned fetch, which translates them. Otherwise they would take the server for a restored one.
 */
export function replay(recording: Recording): Promise<typeof fetch> {
  const replayed = replays.get(recording) ?? repeatRequests(recording)
  replays.set(recording, replayed)
  return replayed
}

async function repeatRequests(recording: Recording): Promise<typeof fetch> {
  const repeater = new Repeater()
  // The server refuses a link that has expired.
  if ('link' in recording)
    repeater.replacements.set(recording.link.expiresAt, new Date(Date.now() + 86_400_000).toISOString())
  for (const request of recording.requests) await repeater.repeat(request)
  type Entries = Partial<Record<'messages' | 'deleted' | 'commits', { seq: number; createdAt: string }[]>>
  const withTimes = (page: Entries, query: URLSearchParams) => {
    const times = recording.times[query.get('convoId')!]!
    for (const entry of [page.messages, page.deleted, page.commits].flatMap(list => list ?? []))
      entry.createdAt = times[entry.seq] ?? entry.createdAt
  }
  return editing({ getMessages: withTimes, getCommits: withTimes }, repeater.fetch)
}
