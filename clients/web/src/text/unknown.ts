import { t } from './translate.js'

const PLC_CHARACTERS = 6

/** Stands in for a handle while it is looked up for the first time. */
export const PENDING = '…'

/** Names an account that has no verified handle. The part of its id only tells it from other such accounts. */
export function unknownName(did: string): string {
  const id = did.replace(/^did:\w+:/, '')
  return t('Unknown account ({id})', { id: did.startsWith('did:plc:') ? id.slice(0, PLC_CHARACTERS) : id })
}
