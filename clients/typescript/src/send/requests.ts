import type { Task } from '../base/async.js'
import { Clearance } from './clearance.js'
import { Commits } from './requests/commits.js'
import { Encryption } from './requests/encryption.js'
import { Joining } from './requests/joining.js'
import { MemberRequests } from './requests/members.js'
import { MessageRequests } from './requests/messages.js'
import type { Parts } from './requests/parts.js'
import { ProfileRequests } from './requests/profile.js'
import { Protector } from './requests/protection.js'
import { RepetitionRequests } from './requests/repetitions.js'

export type Requests = ReturnType<typeof requestsOf>

/** Returns the objects that turn changes into requests for the current epoch, and store each as the pending one. */
export function requestsOf(given: Omit<Parts, 'clearance'>, task: Task) {
  const parts = { ...given, clearance: new Clearance(given.state, given.guard, given.outbox, task) }
  const commits = new Commits(parts)
  const encryption = new Encryption(parts)
  const protection = new Protector({ ...parts, commits })
  const profile = new ProfileRequests({ ...parts, commits, protection })
  const members = new MemberRequests({ ...parts, commits, profile, protection })
  const joining = new Joining({ ...parts, commits, protection })
  const repetitions = new RepetitionRequests({ ...parts, encryption })
  const messages = new MessageRequests({ ...parts, commits, encryption, joining, protection, repetitions })
  return { commits, joining, members, messages, profile, protection }
}
