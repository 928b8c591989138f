import type { Catbird } from '@catbird/client'
import { isolate } from './chat/text.js'
import { codeOf } from './errors.js'

const MAX_INVITED = 99
const list = new Intl.ListFormat('en')

/** Returns the typed names by DID. The error names all that are not accounts. */
export async function resolveAll(me: Catbird, typed: string[]): Promise<Map<string, string>> {
  if (typed.length > MAX_INVITED)
    throw new Error(`Invite at most ${String(MAX_INVITED)} people at once, and add more later.`)
  const resolve = (name: string) =>
    me.resolve(name).catch((error: unknown) => {
      if (!['HandleNotFound', 'InvalidRequest'].includes(codeOf(error) ?? '')) throw error
      return ''
    })
  const pairs = await Promise.all(typed.map(async name => [await resolve(name), name] as const))
  const unknown = pairs.filter(([did]) => !did).map(([, name]) => `“${isolate(name)}”`)
  if (unknown.length) throw new Error(`No account was found for ${list.format(unknown)}.`)
  return new Map(pairs)
}
