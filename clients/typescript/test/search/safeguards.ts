// The safeguards of docs/protocol.md, "Proof of membership", each with the edits that remove it.
import type { Edit } from '../support/weakened.js'

const roster = (text: string, replacement = ''): Edit => ['protection/roster.ts', text, replacement]
const guard = (text: string, replacement = ''): Edit => ['trust/guard.ts', text, replacement]
const starts = (text: string, replacement = ''): Edit => ['trust/starts.ts', text, replacement]
const writers = (text: string, replacement = ''): Edit => ['protection/writers.ts', text, replacement]

const restarts = [
  roster('if (hasStarted(roster)) return roster const roles', 'const roles'),
  starts('seed.accepted && !hasStarted(this.#roster)', 'seed.accepted'),
]

export const SAFEGUARDS = {
  // Commits
  everyLeafIsProven: [guard('unprovenAmong(roster, accountsOf(peers ?? []))', '[]')],
  signerHasTheKey: [roster('verified === true', 'verified !== undefined')],
  openLookupGrantsNothing: [roster('verified === true', 'verified !== false')],
  signerIsMember: [roster('&& granted.includes(member(by.did))')],
  addingNeedsTheRole: [roster("mayAdd = may(roster, event, 'add')", 'mayAdd = signerOf(roster, event) !== undefined')],
  appointingNeedsAnAdmin: [roster('isRole(grant) ? may(roster, event) : mayAdd', 'mayAdd')],
  adminIsMember: [roster('if (!all.has(member(did))) all.delete(admin(did))', ';')],
  roleEndsWithMembership: [roster('if (lost.has(member(did))) lost.add(admin(did))', ';')],
  lateLookupKeepsItsPlace: [
    [
      'protection/rosterlog.ts',
      'log.events.map(event => (isSame(awaited(event), key) ? { ...event, verified } : event))',
      `[...log.events.filter(event => !isSame(awaited(event), key)),
        ...log.events.filter(event => isSame(awaited(event), key)).map(event => ({ ...event, verified }))]`,
    ],
  ],
  onlyTheRoleEndsTheRoster: [roster("&& may(before, event, 'add') && may(before, event, 'remove')")],
  // An admin who is left also stays a member, so the next safeguard would take this one's place.
  successionNeedsAVacancy: [roster('|| adminsIn(roster.granted).length > 0'), roster('stays ? roster :')],
  nobodyDeposesAnAdmin: [roster('stays ? roster :')],
  deletingNeedsAnAdmin: [
    guard('basisOf(current, this.#self).includes(admin(did))', 'this.roster.state.includes(admin(did))'),
  ],
  renamingNeedsTheRole: [roster("may(roster, event, 'profile')", 'signerOf(roster, event)')],
  onlyMembersPassOnAProfile: [roster('signerOf(roster, event) && hash', 'hash')],
  refusedProfileStaysRefused: [roster('&& hash !== roster.refusedProfile')],

  // Rejoins and removals
  rejoinGainsNothing: [
    roster(
      '= succeed(change(before, event, self), before, self)',
      `= succeed(change(before, event, self), before, self)
      if (event.kind === 'rejoin' && hasStarted(roster)) return give(roster, event.state, self)`,
    ),
  ],
  rejoinRemoves: [roster('minus(roster.state, state), { at }', '[], { at }')],
  lateOwnCommitIsARejoin: [guard('(signedAt === 0 || (rosterLog?.rejoinedAt ?? 0) < signedAt) &&')],
  ownRemovalCountsAtOnce: [guard("this.#record({ kind: 'remove', grants, byUser: true }),")],
  ownRemovalIsLocked: [roster('byUser: at, lockedAt: at', 'byUser: at')],
  rejoinLocks: [roster('old.at >= signedAt ?', 'false ?')],
  onlyAFollowedStateLocksNothing: [guard('state && equal(state, followed)', 'state')],
  onlyANewerCommitUnlocks: [roster('lockedAt < signedAt', 'true')],
  successionKeepsLocks: [roster('.map(admin), lockedIn(roster))', '.map(admin), [])')],
  unlistedIsRemoved: [guard('minus(membersIn(this.roster.granted), listed)', '[]')],
  userRevokesAnAddition: [roster("if (byUser >= since) return 'user'")],
  commitRevokesAnAddition: [roster('byCommit >= since && !wasInState', 'false')],
  welcomeHasOnlyProof: [guard("(isComplete || purpose === 'message')", 'true')],
  approvalTakesWhatWasShown: [guard('grants: fromLists(shown)', 'grants: this.roster.state')],

  // Starts
  startUndoesNoRemoval: [roster('minus(grants, removed), self', 'grants, self')],
  leavingKeepsRemovals: [
    roster("case 'leave': return { ...NO_ROSTER, removed: roster.removed }", "case 'leave': return NO_ROSTER"),
  ],
  invitationNeverChanges: [starts('old && !isVacant(old, Date.now())', 'old?.accepted')],
  inviterHasTheKey: [starts('return verified === false', 'return false')],
  onlyAWelcomeNamesAnInviter: [['state/standing.ts', 'invitation?.by?.did', 'invitation?.by?.did ?? info.invitedBy']],
  acceptingChangesNoRoster: restarts,
  predecessorChangesNoRoster: [
    ...restarts,
    starts('if (!this.isNew && inheritsFrom(this.state.current) !== before.info.id) return []'),
    starts('if (hasStarted(this.#roster)) return inheritance'),
  ],
  upgradeChangesNoRoster: [starts('if (isNeverPlain(current)) return this.#record(events, profile)')],
  bookmarkIsOfTheOwnAccount: [['trust/bookmarks.ts', '(await lookups.hasSigned(opened.by))', 'true']],
  bookmarkCoversItsRoster: [
    ['protection/bookmark.ts', '!equal(reader.bytes(content.length), content)', '!reader.bytes(content.length)'],
  ],
  bookmarkEndsWithEncryption: [roster("event.kind === 'encrypt' ||")],
  neverPlainAgain: [
    guard("if (isNeverPlain(this.state.current)) return notProtected('the conversation has lost its protection')"),
  ],

  // The commits since a bookmark
  pathStartsAtTheBookmark: [['trust/paths.ts', 'if (hashOfContext(groupContext) !== start.hash) return undefined', '']],
  pathNeedsGenuineSigners: [['trust/paths.ts', 'await lookups.hasSigned(key)', 'true']],
  removedSignerGrantsNothing: [['protection/retrace.ts', 'minus(copy.granted, removed)', 'copy.granted']],
  pathChangesACopy: [
    starts(
      "if (gained.length > 0) events.push({ kind: 'bookmark', grants: gained })",
      'events.push(...(path?.commits ?? []))',
    ),
  ],
  pathCountsOnce: [
    starts(
      'const added = membersIn(gained)',
      `if (path) await this.state.update(patchEvidence({ vouched: retrace(vouched, path, roster, this.#self) }))
      const added = membersIn(gained)`,
    ),
  ],

  // Writers
  onlyTheRosterWrites: [['trust/writers.ts', '!isNeverPlain(current) ||', 'true ||']],
  writingEndsWithTheEpoch: [writers('(old.until ?? Infinity) >= since', 'true')],
  everyEpochCounts: [guard('epochAt: rosterLog?.now', 'epochAt: rosterLog?.rejoinedAt')],
  onlyMembersHaveLastWords: [writers('...before.granted,', '...before.granted, ...minus(before.state, after.state),')],
  lastWordsCount: [writers('...before.granted,')],
  welcomeNeedsTheRole: [roster("&& may(before, event, 'add') ? event.welcomed", '? event.welcomed')],
  welcomeUndoesNoRemoval: [writers('minus(both(grants, after.state), removed)', 'both(grants, after.state)')],
  formerMembersAreSigned: [['protection/bookmark.ts', 'return isSigned ?', 'return true ?']],
  vouchingEndsWithEncryption: [writers('after.provisional ?', 'true ?')],
} satisfies Record<string, Edit[]>

/** Where the search has found the rarer violations. Starting there only saves time: it goes on with the next seeds. */
export const FIRST_SEEDS: Partial<Record<keyof typeof SAFEGUARDS, number>> = {
  lateLookupKeepsItsPlace: 189,
  refusedProfileStaysRefused: 238,
  lateOwnCommitIsARejoin: 144,
  ownRemovalIsLocked: 2653,
  rejoinLocks: 694,
  onlyAFollowedStateLocksNothing: 9886,
  onlyANewerCommitUnlocks: 5312,
  successionKeepsLocks: 694,
  userRevokesAnAddition: 564,
  commitRevokesAnAddition: 558,
  leavingKeepsRemovals: 143,
  invitationNeverChanges: 138,
  inviterHasTheKey: 635,
  pathStartsAtTheBookmark: 2619,
  pathNeedsGenuineSigners: 344,
  removedSignerGrantsNothing: 3594,
  pathCountsOnce: 2686,
  welcomeUndoesNoRemoval: 851,
  formerMembersAreSigned: 76,
  vouchingEndsWithEncryption: 230,
}
