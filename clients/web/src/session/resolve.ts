import type { Catbird } from '@catbird/client'
import { codeOf } from '../text/errors.js'
import { isolate } from '../text/text.js'
import { t } from '../text/translate.js'

export const NOT_FOUND = ['HandleNotFound', 'InvalidRequest']

/** Returns the DID of what the user has typed. The error names it. */
export function resolveTyped(me: Catbird, typed: string): Promise<string> {
  return me.resolve(typed).catch((cause: unknown) => {
    if (!NOT_FOUND.includes(codeOf(cause) ?? '')) throw cause
    throw new Error(t('No account was found for “{name}”.', { name: isolate(typed) }), { cause })
  })
}
