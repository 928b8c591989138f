// What the app may ask or announce, and when the story calls for it. Anything else is a fault.
import type { Viewer } from './lines.js'
import { makesAdmin, type Chat, type Truth } from './truth.js'

interface Question {
  pattern: RegExp
  isCalledFor(viewer: Viewer, chat?: Chat): boolean
}

/** The questions that nobody can judge, each with the button that people press. */
export const ABOUT_MEMBERS = [
  { pattern: /Is it yours, with /, button: 'Continue' },
  { pattern: /this device did not see /i, button: 'Approve' },
]

/** The alerts that are no errors. */
export const GOOD_NEWS =
  /^(Sign in to Catbird|Join a group|Your name and picture|Join “.+”|The link is copied\.|Muted on all your devices\..*|Received \d+ messages?\.|Your history was sent\.|The automatic backup is on\. This code opens it\.|Your messages are back\. The backup reaches up to .+)$/

export const NOT_DELIVERED = /^Not delivered to .+, who had no device/

/** Reports whether a deed had not ended when the visit began. */
const isOpen = ({ end }: { end: number }, { since }: Viewer) => end > since

const backupsOf = ({ truth, device }: Viewer) =>
  truth.all('backedUp').filter(fact => fact.device.person === device.person)

const hasHistory = (viewer: Viewer, device = viewer.device) =>
  viewer.truth.all('gotHistory').some(fact => fact.device === device && !isOpen(fact, viewer))

export const BANNERS = {
  homeScreen: {
    pattern: /To get notifications, add Catbird to your Home Screen/,
    isCalledFor: ({ device }) => device.kind === 'iPhone',
  },
  backup: {
    pattern: /Keep a backup|lose the history/,
    isCalledFor: viewer => !backupsOf(viewer).some(fact => !isOpen(fact, viewer)),
  },
  earlierMessages: {
    pattern: /bring your earlier messages/,
    isCalledFor: viewer =>
      !hasHistory(viewer) &&
      (viewer.truth.laterDevices().some(({ device }) => device === viewer.device) ||
        backupsOf(viewer).some(fact => fact.device !== viewer.device)),
  },
  /** A device asks about a new one until their codes are compared, and after a restore about the older ones. */
  otherDevice: {
    pattern: /do you still have it\?/,
    isCalledFor: viewer =>
      viewer.truth.all('gotHistory').some(fact => fact.device === viewer.device && fact.backup) ||
      viewer.truth
        .laterDevices()
        .some(
          ({ device }) =>
            device.person === viewer.device.person && device !== viewer.device && !hasHistory(viewer, device),
        ),
  },
  historyRequest: {
    pattern: /asks for your message history/,
    isCalledFor: viewer =>
      viewer.truth.all('gotHistory').some(fact => fact.from === viewer.device && isOpen(fact, viewer)),
  },
} satisfies Record<string, Question>

export function isBannerCalledFor(text: string, viewer: Viewer): boolean {
  const { truth, device, since } = viewer
  return Object.entries<Question>(BANNERS).some(
    ([name, banner]) =>
      banner.pattern.test(text) &&
      banner.isCalledFor(viewer) &&
      !truth.all('dismissed').some(fact => fact.device === device && fact.banner === name && fact.end <= since),
  )
}

export const INVITATION = /invited you to (this group|“)|wants to chat with you/

/** Reports whether a group's founder is an admin of an earlier group. */
function isByAdmin(chat: Chat, truth: Truth): boolean {
  const [founded] = truth.in(chat, 'added')
  return truth
    .all('added', 'appointed')
    .some(fact => fact.start < founded!.start && makesAdmin(fact) && fact.who === founded!.by)
}

const PROMPTS: Question[] = [
  { pattern: /^(New poll|Who reacted|Media, files and links)$/, isCalledFor: () => true },
  {
    pattern: /^Only admins write here/,
    isCalledFor: ({ truth, device }, chat) =>
      !!chat && truth.in(chat, 'restricted').some(({ by }) => by !== device.person),
  },
  {
    pattern: /added you to this group/,
    isCalledFor: ({ truth, device }, chat) =>
      !!chat && truth.needsNoAnswer(chat, device.person) === 'subgroup' && !isByAdmin(chat, truth),
  },
  {
    pattern: /no device in this conversation|may not have \d+ messages? of yours/,
    isCalledFor: ({ truth }, chat) => !!chat && truth.in(chat, 'cutOff').length > 0,
  },
  {
    pattern: /^(New group|New chat|Invite with a link|Details|Edit group|Get your history|Send your history)$/,
    isCalledFor: () => true,
  },
  { pattern: /^(Set up your backup|Get your messages back)$/, isCalledFor: viewer => backupsOf(viewer).length > 0 },
  {
    // The sender cannot know whether the new device has restored a backup.
    pattern: /has a new device, which did not get \d+ unanswered|may not have \d+ messages? of yours/,
    isCalledFor: ({ truth, device: { person } }, chat) =>
      !!chat &&
      truth
        .laterDevices()
        .some(({ device }) => device.person !== person && truth.members(chat).includes(device.person)),
  },
  {
    pattern: /Earlier messages and pins may be missing for/,
    isCalledFor: (viewer, chat) =>
      !!chat?.shares &&
      viewer.truth.laterDevices().some(({ device: { person }, end }) => {
        const isDone = viewer.truth
          .in(chat, 'shared')
          .some(f => f.who === person && f.start > end && !isOpen(f, viewer))
        return viewer.truth.members(chat).includes(person) && !isDone
      }),
  },
  {
    pattern: /^\d+ (person asks|people ask) to join/,
    isCalledFor: ({ truth, since }, chat) =>
      !!chat &&
      truth
        .in(chat, 'asked')
        .some(
          ({ who, start }) =>
            !truth.in(chat, 'added', 'refused').some(f => f.who === who && f.start > start && f.end <= since),
        ),
  },
  { pattern: /^Refuse .+\?$/, isCalledFor: viewer => viewer.truth.all('refused').some(fact => isOpen(fact, viewer)) },
  {
    pattern: /^Block .+\?$/,
    isCalledFor: viewer =>
      viewer.truth.all('blocked').some(fact => fact.by === viewer.device.person && isOpen(fact, viewer)),
  },
  {
    pattern: /is not in this conversation\. Invite again$/,
    isCalledFor: ({ truth, device }, chat) =>
      !!chat && !chat.name && truth.in(chat, 'left').some(({ who }) => who !== device.person),
  },
  {
    pattern: INVITATION,
    isCalledFor: ({ truth, device, since }, chat) => !!chat && truth.isInvited(chat, device.person, since),
  },
  {
    // It is also the last that a device knows, until it has fetched a second invitation.
    pattern: /^You are no longer a member/,
    isCalledFor: ({ truth, device: { person }, since }, chat) =>
      !!chat &&
      truth.in(chat, 'left', 'removed').some(({ who }) => who === person) &&
      (!truth.members(chat).includes(person) || truth.isInvited(chat, person, since)),
  },
  {
    pattern: /^Leave this conversation\?$/,
    isCalledFor: viewer =>
      viewer.truth.all('left').some(fact => fact.who === viewer.device.person && isOpen(fact, viewer)),
  },
  {
    pattern: /^Send this edit to new members too/,
    isCalledFor: viewer =>
      viewer.truth.all('edited').some(fact => isOpen(fact, viewer) && viewer.truth.hasNewcomersSince(fact.message)),
  },
  {
    pattern: /^Delete this message\?$/,
    isCalledFor: viewer => viewer.truth.all('deleted').some(fact => isOpen(fact, viewer)),
  },
  {
    pattern: /^Remove .+\?$/,
    isCalledFor: viewer =>
      viewer.truth.all('removed').some(fact => fact.by === viewer.device.person && isOpen(fact, viewer)),
  },
]

export const isPromptCalledFor = (text: string, viewer: Viewer, chat?: Chat): boolean =>
  PROMPTS.some(prompt => prompt.pattern.test(text) && prompt.isCalledFor(viewer, chat))
