// Checks what an app passes to send messages again in a group.
import { CatbirdError } from '../base/errors.js'
import { checkMessageId } from '../content/compose.js'
import { MAX_AT_ONCE } from '../messages/copyoffer.js'
import { checkDid } from '../model/input.js'
import type { CopyOffer } from '../model/types.js'

export function checkMessageIds(ids: string[]): string[] {
  if (!Array.isArray(ids) || ids.length > MAX_AT_ONCE)
    throw new CatbirdError('InvalidRequest', `ids must be a list of at most ${String(MAX_AT_ONCE)} messages`)
  return [...new Set(ids.map(id => checkMessageId(id)))]
}

export function checkCopies({ ids, newcomers }: Pick<CopyOffer, 'ids' | 'newcomers'>) {
  if (!Array.isArray(newcomers)) throw new CatbirdError('InvalidRequest', 'newcomers must be a list of DIDs')
  return checkMessageIds(ids).map(id => ({ id, newcomers: newcomers.map(did => checkDid(did)) }))
}
