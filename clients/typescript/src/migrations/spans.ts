// A part of the migration to version 7, in which one list of spans says who could read which messages.
import { fromBase64, toBase64 } from '../base/bytes.js'
import type { Engine } from '../mls/engine.js'
import { shortKey, type Join } from '../mls/header.js'
import { accountsOf, minus, union } from '../protection/extension.js'
import { decodeGroup, fromParts } from '../state/layout.js'
import type { Span } from '../state/messagefields.js'
import type { Recipient, Snapshot } from '../state/snapshot.js'
import { accountsIn } from '../state/turnover.js'

/** An account and its keys, each with the first position that it could read. Release 0.4 kept no keys. */
type Reader = [did: string, from: number, keys?: [key: string, from: number][]]

/** `entered` has only those who came after this device. `readers` has all, as of the last loss of the keys or restore. */
type Earlier = Snapshot & {
  entered?: Reader[]
  readers?: Reader[]
  deviceless?: string[]
  audience?: { joined: [did: string, from: number, seq: number][]; lacking: Snapshot['lacking'] }
  owedShare?: string[]
  trail?: { joins?: Join[] }
}

const GONE = ['entered', 'readers', 'deviceless', 'audience', 'away', 'owedShare', 'redelivered']

const withoutGone = (fields: object) =>
  Object.fromEntries(Object.entries(fields).filter(([key]) => !GONE.includes(key)))

export function withSpans<S extends { main: object }>(stored: S, id: string, self: string, engine: Engine) {
  if ('spans' in stored) return stored
  const { snapshot, group: encoded } = fromParts(id, stored)
  const earlier: Earlier = snapshot
  const { audience, deviceless = [], entered = [], info, readers = [], redo, seq, trail, trusted } = earlier
  const group = encoded && decodeGroup(engine, encoded)

  const verifiedKeys = (did: string) =>
    trusted.flatMap(name => (name.startsWith(`${did}#`) ? name.split(' ').slice(-1) : []))
  const last = readers.flatMap(([did, since, keys]): Span[] =>
    (keys ?? verifiedKeys(did).map(key => [key, since] as const)).map(([key, from]) => ({ did, key, from })),
  )
  const present = group?.peers.map(({ did, signatureKey }): Span => {
    const [key, [, since = 0, keys] = []] = [toBase64(signatureKey), entered.find(([other]) => other === did)]
    return { did, key, from: keys?.find(([other]) => other === key)?.[1] ?? since }
  })
  const epochOf = (key = '') => trail?.joins?.findLast(join => join.key === shortKey({ signatureKey: fromBase64(key) }))
  const to = Math.max(
    0,
    ...redo.map(change => (change.kind === 'resend' && !change.forRejoined ? change.position + 1 : 0)),
  )

  const accounts = group ? accountsIn(group, self) : union(accountsOf(last), deviceless)
  const members = minus(union(accounts, info.directWith && !group?.extension ? [info.directWith] : []), [self])
  // The migration to version 6 finds no `entered` in a store that it has got from version 2.
  const joined =
    audience?.joined ??
    entered.flatMap(([did, from]) => (from > 0 && !info.directWith ? [[did, from, seq] as const] : []))
  const spans = [
    ...(present ? last.flatMap(span => (span.from < to ? { ...span, to } : [])) : []),
    ...members.map(did => {
      const [, from = 0, joinedSeq] = joined.find(([other]) => other === did) ?? []
      return { did, from, seq: joinedSeq }
    }),
    ...(present ?? last).map(span => ({ ...span, epoch: epochOf(span.key)?.epoch })),
  ]

  const { owedShare = [], recipients = [] } = earlier
  const owed = owedShare.map((did): Recipient => ({ did, by: self, seq, count: 0, step: 'owed', at: 0 }))
  return {
    ...withoutGone(stored),
    main: withoutGone(stored.main),
    spans,
    lacking: audience?.lacking,
    trail: trail && { ...trail, joins: undefined },
    recipients: [...recipients.filter(({ did }) => !owedShare.includes(did)), ...owed],
  }
}
