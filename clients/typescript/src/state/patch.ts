// A patch is the only way to change a snapshot. Each function here makes patches for one group of fields, and only
// the folder that owns the group may import it. Other folders get finished patches from the owner, and combine them.
import type { ConversationInfo } from '../model/types.js'
import type { Write } from '../store/store.js'
import type {
  Catchup,
  Evidence,
  Keys,
  Membership,
  Messages,
  Noted,
  Position,
  Queue,
  Snapshot,
  Trails,
} from './snapshot.js'
import type { Turnover } from './turnover.js'

declare const opaque: unique symbol

/** Changes that are stored together. In a list, later ones win. */
export type Patch = { readonly [opaque]: true } | readonly (Patch | false | undefined)[]

/** Facts about an update that the timeline needs, and that the resulting snapshot does not show. */
export interface News {
  turnover?: Turnover
  /** A commit that `did` has signed has set the profile with this hash. */
  profileSetBy?: { hash: string; did: string }
}

/** The content of a patch. `writes` join its transaction. */
export type Fields = Partial<Omit<Snapshot, 'info'>> & {
  info?: Partial<ConversationInfo>
  writes?: Write[]
  news?: News
}

/** Also rejects the other keys of `All` where they come from a variable or a spread. */
type Only<All, K extends keyof All> = Partial<Pick<All, K> & Record<Exclude<keyof All, K>, never>>

type Patcher<K extends keyof Fields, I extends keyof ConversationInfo = never> = (
  fields: Only<Omit<Fields, 'info'>, Exclude<K, 'info'>> & { info?: Only<ConversationInfo, I> },
) => Patch

type ListedInfo = 'status' | 'accepted' | 'members' | 'name' | 'description' | 'muted' | 'exceptMentions' | 'archivedAt'
type RelatedInfo = 'directWith' | 'invitedBy' | 'replaces' | 'replacedBy'

const seal = (fields: Fields) => fields as Patch

export const patchPosition: Patcher<keyof Position> = seal
export const patchKeys: Patcher<keyof Keys> = seal
export const patchTrails: Patcher<keyof Trails> = seal
export const patchNoted: Patcher<keyof Noted> = seal
export const patchQueue: Patcher<keyof Queue> = seal
export const patchEvidence: Patcher<keyof Evidence, 'held' | 'acceptedFrom'> = seal
export const patchMembership: Patcher<keyof Membership, ListedInfo | RelatedInfo> = seal
export const patchMessages: Patcher<keyof Messages, 'messageCount'> = seal
export const patchCatchup: Patcher<keyof Catchup> = seal

/** Writes or deletes records that the snapshot refers to. */
export const withWrites = (...writes: Write[]) => seal({ writes })

export const withNews = (news: News) => seal({ news })

type Lazy = (current: Snapshot, self: string) => Patch

/** Makes a patch that is computed when it is applied, and sees the patches before it. So two can add to one list. */
export const lazily = (make: Lazy) => make as unknown as Patch

const isList = (patch: Patch) => Array.isArray(patch)

/** Returns the combined content of a patch for this state. */
export function fieldsOf(patch: Patch | false | undefined, state: { current: Snapshot; self: string }): Fields {
  const { current, self } = state
  const all: Fields = {}
  const add = (one: Patch | Lazy | false | undefined): void => {
    if (!one) return
    if (typeof one === 'function') add(one({ ...current, ...all, info: { ...current.info, ...all.info } }, self))
    else if (isList(one)) (one as Patch[]).forEach(add)
    else addTo(all, one as Fields)
  }
  add(patch)
  return all
}

function addTo(all: Fields, next: Fields): void {
  const { info, writes, news } = all
  Object.assign(all, next)
  if (info && next.info) all.info = { ...info, ...next.info }
  if (writes && next.writes) all.writes = [...writes, ...next.writes]
  if (news && next.news) all.news = { ...news, ...next.news }
}
