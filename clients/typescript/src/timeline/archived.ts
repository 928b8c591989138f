import type { State } from '../state/state.js'
import type { ArchivedConversation } from './types.js'

/** Describes a conversation that the device knows only from an archive. The server can still make it active. */
export async function adoptArchived(
  state: State,
  archived: ArchivedConversation,
  self: string,
  isNew: boolean,
): Promise<void> {
  const { info } = state.current
  if (!isNew && info.status !== 'removed') return
  const links = { replaces: info.replaces ?? archived.replaces, replacedBy: info.replacedBy ?? archived.replacedBy }
  if (info.members.length > 0) return state.updateInfo(links)
  const { name, description, direct } = archived
  const members = archived.members.length > 0 ? archived.members : [self]
  const directWith = direct ? members.find(did => did !== self) : undefined
  await state.update({ info: { ...links, name, description, members, directWith, status: 'removed' } })
}
