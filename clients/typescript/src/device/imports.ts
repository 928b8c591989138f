import { within } from '../base/async.js'
import type { ArchivedConversation } from '../model/internal.js'
import type { Timelines } from '../timeline/timelines.js'
import { spanOf } from '../timeline/transfer.js'
import type { Archived } from '../timeline/types.js'
import type { Actors } from './actors.js'
import type { Listing } from './listing.js'

const LISTING_PATIENCE_MS = 10_000

/** Stores a part of an archive, and updates the conversation and its successors to match. */
export async function importMessages(
  { actors, listing, timelines }: { actors: Actors; listing: Listing; timelines: Timelines },
  conversation: ArchivedConversation,
  messages: Archived[],
): Promise<void> {
  // The listing may not have reached this conversation yet, and the app expects to find it after the import.
  if (actors.snapshotOf(conversation.id)?.info.members.length === 0)
    await within(LISTING_PATIENCE_MS, listing.fetch(conversation.id)).catch(() => undefined)
  await actors.adopt(conversation)
  await timelines.import(conversation.id, messages)
  const actor = actors.get(conversation.id)
  await actor.keepStamps(messages)
  await actor.noteImported(conversation.covers ?? spanOf(messages), conversation.gaps)
  const hasMore = conversation.covers?.length === 0 && !conversation.gaps
  for (const heir of timelines.withSuccessors(conversation.id).map(id => actors.get(id))) {
    if (heir !== actor) await heir.adoptProfileOf(actor)
    await heir.doubtImported(hasMore)
  }
}
