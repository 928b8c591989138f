import { CatbirdError } from '@catbird/client'
import { sentences, t } from './translate.js'

const busyText = () => t('The server has a problem at the moment. Try again in a minute.')
export const pdsTooOld = () =>
  t('The server that hosts your account is too old for Catbird. Ask its operator to update it to PDS 0.5.1 or later.')
export const transferEnded = () =>
  t(
    'The other device has stopped the transfer, or it has expired. If the codes differed, somebody may have interfered.',
  )

const texts = (): Partial<Record<string, string>> => ({
  NetworkError: t('The server cannot be reached. Check your connection, and try again.'),
  IdentityUnavailable: t('The account cannot be looked up at the moment. Try again later.'),
  TokenUnavailable: t('The service where you sign in cannot be reached. Try again later.'),
  SignedOut: t('Your session has expired. Sign in again.'),
  DeviceRemoved: t('This device was removed from your account.'),
  PdsTooOld: pdsTooOld(),
  NoKeyPackages: t('This account cannot be invited at the moment. Ask them to open Catbird, and try again.'),
  LinkNotFound: t('This link has expired or was turned off. Ask for a new one.'),
  LinkFull: t(
    'Too many people have asked with this link. Tell whoever sent it, and try again when they have let some in.',
  ),
  CreatorBlocked: t('You have blocked the account that made this link. Unblock it in the settings, and try again.'),
  StoreFailed: t('This device could not store that.'),
  StoreFull: t('This device has no room for more photos and files. You can free space in the settings.'),
  PictureUnreadable: t('This file is not a picture that the browser can read. Choose a PNG, JPEG or WebP file.'),
  UploadTooLarge: t('The file is too large for this server. Send a smaller one.'),
  FileDamaged: t('This file is damaged. Ask the sender to send it again.'),
  Overloaded: busyText(),
  Unavailable: busyText(),
  Draining: busyText(),
  InternalServerError: busyText(),
  RateLimitExceeded: t('That was too much at once. Try again in a minute.'),
  QueueFull: t('Too many messages are waiting. Try again when they have been sent.'),
  UntrustedDevice: t('A device of this account could not be verified. Ask them to open Catbird, and try again.'),
  UnconfirmedMembers: t('First answer the question about the new members of this conversation.'),
  TooManyBlocks: t('You cannot block more accounts. Unblock one first.'),
  TooManyTransfers: t('This device has sent its history too often today. Try again tomorrow, or use a backup.'),
  TransferTampered: t('Something has interfered with the transfer, so it was stopped. Try again, or use a backup.'),
  ArchiveTooNew: t('A newer version of Catbird has made this backup. Reload the page, and try again.'),
  TransferEnded: transferEnded(),
  WrongAccount: t('This backup belongs to another account. Sign in with that one to restore it.'),
  ArchiveDamaged: t('This file is not a Catbird backup, or it is damaged.'),
  AccountNotAllowed: t('This service is private. Ask whoever runs this chat to let you in.'),
  ConvoNotFound: t('This conversation is not on this device.'),
  ConvoReplaced: t('This conversation continues in a new one.'),
  HandleNotFound: t('No account has this handle.'),
  MessageNotFound: t('This message is gone.'),
  MessageTooLarge: t('Not sent, because it is too large.'),
  NotAccepted: t('Accept the invitation first.'),
  NotAuthorized: t('You are not allowed to do that.'),
  NotMember: t('You are no longer a member of this conversation.'),
  QuotaExceeded: t('There is no room for this on the server.'),
  TargetNotMember: t('This account is not a member.'),
  UploadFailed: t('Not sent, because a file could not be uploaded.'),
  UploadNotFound: t('This file is no longer available.'),
  UploadsDisabled: t('This server accepts no files.'),
  WrongRecoveryCode: sentences(
    t('This recovery code is mistyped, or belongs to another backup.'),
    t('A code has 32 letters and digits.'),
  ),
  AccountBanned: t('The operator of this service has banned your account.'),
  AccountDeleted: t('Your chat account was deleted.'),
  AccountInactive: t('Your account is not active.'),
  AlreadyMember: t('This account is a member already.'),
  InvalidCommit: t('The group does not allow that change at the moment.'),
  InvalidReport: t('This message cannot be reported.'),
  InvitationLimit: t('You have sent too many invitations that were not accepted. Try again in a few days.'),
  KeyPackageLimit: t('You have invited this account too often today. Try again tomorrow.'),
  KeyPackageNotFound: t('This account cannot be invited at the moment. Ask them to open Catbird, and try again.'),
  MailboxFull: busyText(),
  NotProtected: t('That needs a protected conversation.'),
  OutcomeUnknown: t('It is not known whether that has worked. Check before you try again.'),
  PlatformUnsupported: t('This browser is too old for Catbird. Update it.'),
  PushUnavailable: t('This server sends no notifications.'),
  StoreLocked: t('Close the other tabs of Catbird, and try again.'),
  StoreTooNew: t('A newer version of Catbird has stored your messages. Reload the page.'),
  TooManyDevices: t('You have too many devices. Remove one in the settings.'),
  TooManyMembers: t('The group cannot have that many members.'),
  VideoUnreadable: t('This video cannot be read. You can send it as a file.'),
})

/** The server does not say why an account has no device, so the advice covers both usual causes. */
export const cannotInvite = (names: string): string =>
  t(
    'There is no device to invite for {names}. They need to sign in to this app first. If they cannot, ask whoever runs this chat to let them in.',
    { names },
  )

/** Returns the code of a CatbirdError. */
export const codeOf = (error: unknown): string | undefined => (error instanceof CatbirdError ? error.code : undefined)

/** Reports whether the server has no room. Its error has the same code as a full quota of the account. */
export const isServerFull = (error: unknown): boolean =>
  error instanceof Object && 'message' in error && String(error.message).startsWith("the server's storage is full")

/** Returns a sentence for the user. A string stays as it is, and so does an Error that the app has worded. */
export function describe(error: unknown): string {
  if (typeof error === 'string') return error
  const text = error instanceof Error && isWorded(error) ? error.message : texts()[codeOf(error) ?? '']
  if (!text) console.warn(error)
  return text ?? t('That did not work. Try again later.')
}

const isWorded = (error: Error) => error.constructor === Error && /[\p{Sentence_Terminal}”]$/u.test(error.message)

/** Like `describe`, for a failed start or sign-in. The host may have to fix that, so it adds an unknown error's message. */
export function describeForHost(error: unknown): string {
  const isUnknown = error instanceof Error && !isWorded(error) && !texts()[codeOf(error) ?? '']
  return isUnknown
    ? t('Whoever runs this chat may need this detail: “{detail}”.', { detail: error.message })
    : describe(error)
}
