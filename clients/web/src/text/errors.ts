import { CatbirdError } from '@catbird/client'
import { ENGLISH } from './languages.js'
import { currentLanguage, t } from './translate.js'

const busyText = () => t('The server has a problem at the moment. Try again in a minute.')
export const pdsTooOld = () =>
  t('The server that hosts your account is too old for Catbird. Ask its operator to update it to PDS 0.5.1 or later.')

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
  TransferEnded: t('The transfer was canceled on the other device, or has expired. Start it again on the new device.'),
  WrongAccount: t('This backup belongs to another account. Sign in with that one to restore it.'),
  ArchiveDamaged: t('This file is not a Catbird backup, or it is damaged.'),
})

/**
 * General texts for errors. Only other languages use them, because the library's English messages are more specific.
 */
const generalTexts = (): Partial<Record<string, string>> => ({
  AccountNotAllowed: t('This service is private. Ask whoever runs this chat to let you in.'),
  ConvoNotFound: t('This conversation is not on this device.'),
  ConvoReplaced: t('This conversation continues in a new one.'),
  HandleNotFound: t('No account has this handle.'),
  MessageNotFound: t('This message is gone.'),
  MessageTooLarge: t('Not sent, because it is too large.'),
  NotAccepted: t('Accept the invitation first.'),
  NotAuthorized: t('You are not allowed to do that.'),
  NotMember: t('You are no longer a member of this conversation.'),
  ProfileMissing: t('That did not work. Try again later.'),
  QuotaExceeded: t('There is no room for this on the server.'),
  TargetNotMember: t('This account is not a member.'),
  TimedOut: t('That did not work. Try again later.'),
  UploadFailed: t('Not sent, because a file could not be uploaded.'),
  UploadNotFound: t('This file is no longer available.'),
  UploadsDisabled: t('This server accepts no files.'),
  WrongRecoveryCode: t('This recovery code is mistyped, or belongs to another backup.'),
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

/** Returns a sentence for the user. A string stays as it is. */
export function describe(error: unknown): string {
  if (typeof error === 'string') return error
  const message = error instanceof Error ? error.message : t('Something went wrong. Try again.')
  const code = codeOf(error) ?? ''
  const known = texts()[code] ?? (currentLanguage() === ENGLISH ? undefined : generalTexts()[code])
  if (known) return known
  const text = message.replace(/did:plc:\w{24}(#[\w-]*)?/g, 'this account')
  return text.charAt(0).toUpperCase() + text.slice(1) + (/\p{Sentence_Terminal}$/u.test(text) ? '' : '.')
}
