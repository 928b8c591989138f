// Records which shares of the history the device has yet to send, to suggest and to fetch.
import { pointerIn } from '../content/pointer.js'
import { sharesHistory } from '../protection/extras.js'
import { lazily, patchQueue, type Patch } from './patch.js'
import type { Item, Recipient, Snapshot } from './snapshot.js'

const MAX_UNFETCHED = 8

/** Updates the recipients. Only an admin or the account that added a member may share, so other devices keep none. */
export const changeRecipients = (change: (recipients: readonly Recipient[], seq: number) => Recipient[]): Patch =>
  lazily(({ info, recipients = [], seq }, self) => {
    const mayShare = ({ by }: Recipient) => sharesHistory(info) && (by === self || info.admins.includes(self))
    const changed = change(recipients, seq).filter(mayShare)
    return recipients.length + changed.length > 0 ? patchQueue({ recipients: changed }) : []
  })

/** Notes that these members have a new device, or with `added`, that a commit has added them. An owed share stays owed. */
export const noteRecipients = (dids: string[], added?: Pick<Recipient, 'by' | 'at' | 'step'>): Patch =>
  dids.length === 0
    ? []
    : changeRecipients((recipients, seq) => {
        const kept = recipients.filter(({ did, step }) => step === 'owed' || !dids.includes(did))
        const others = dids.filter(did => !kept.some(other => other.did === did))
        return [...kept, ...others.map(did => ({ did, seq, count: 0, at: 0, step: 'due', ...added }) as const)]
      })

export const owedIn = ({ recipients = [] }: Snapshot) =>
  recipients.flatMap(({ did, step }) => (step === 'owed' ? did : []))

/** Takes members out of `toShareWith`, by default all. */
export const skipRecipients = (dids?: string[]): Patch =>
  changeRecipients(recipients =>
    recipients.filter(({ did, step }) => step !== 'offered' || dids?.includes(did) === false),
  )

/** Returns the patch for a message that is being stored, if it announces a share. */
export function notePointer(before: Snapshot, item: Item, self: string): Patch {
  const pointer = pointerIn(item)
  if (!pointer) return []
  const { to, seq = item.seq, count = 0 } = pointer
  const { arrival, info, unfetched = [] } = before
  const isEntitled = item.byAdmin === true || item.sender === (arrival?.inviter ?? info.invitedBy)
  const isForDevice = to.includes(self) && !item.sending && info.protected && info.directWith === undefined
  const got = { seq, count, at: Date.parse(item.createdAt), step: item.sending ? 'served' : 'due' } as const
  const staysOwed = ({ did, step }: Recipient) => step === 'owed' && (!item.sending || info.unreachable?.includes(did))
  const hasGot = (other: Recipient) =>
    !staysOwed(other) &&
    to.includes(other.did) &&
    (item.byAdmin === true || item.sender === other.by) &&
    count >= other.count
  return [
    changeRecipients(recipients => recipients.map(other => (hasGot(other) ? { ...other, ...got } : other))),
    isEntitled && isForDevice && patchQueue({ unfetched: [...unfetched, info.messageCount].slice(-MAX_UNFETCHED) }),
  ]
}

export const noteFetched = ({ unfetched = [] }: Snapshot, position: number): Patch =>
  patchQueue({ unfetched: unfetched.filter(other => other !== position) })
