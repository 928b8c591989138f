import { CatbirdError } from '@catbird/client'

const BUSY = 'The server has a problem at the moment. Try again in a minute.'
export const PDS_TOO_OLD =
  'The server that hosts your account is too old for Catbird. Ask its operator to update it to PDS 0.5.1 or later.'

const TEXTS: Partial<Record<string, string>> = {
  NetworkError: 'The server cannot be reached. Check your connection, and try again.',
  IdentityUnavailable: 'The account cannot be looked up at the moment. Try again later.',
  TokenUnavailable: 'The service where you sign in cannot be reached. Try again later.',
  SignedOut: 'Your session has expired. Sign in again.',
  DeviceRemoved: 'This device was removed from your account.',
  PdsTooOld: PDS_TOO_OLD,
  NoKeyPackages: 'This account cannot be invited at the moment. Ask them to open Catbird, and try again.',
  LinkNotFound: 'This link has expired or was turned off. Ask for a new one.',
  LinkFull: 'Too many people have asked with this link. Ask for a new one.',
  CreatorBlocked: 'You have blocked the account that made this link. Unblock it in the settings, and try again.',
  StoreFailed: 'This device could not store that.',
  StoreFull: 'This device has no room for more photos and files. You can free space in the settings.',
  PictureUnreadable: 'This file is not a picture that the browser can read. Choose a PNG, JPEG or WebP file.',
  UploadTooLarge: 'The file is too large for this server. Send a smaller one.',
  FileDamaged: 'This file is damaged. Ask the sender to send it again.',
  Overloaded: BUSY,
  Unavailable: BUSY,
  Draining: BUSY,
  InternalServerError: BUSY,
  RateLimitExceeded: 'That was too much at once. Try again in a minute.',
  QueueFull: 'Too many messages are waiting. Try again when they have been sent.',
  UntrustedDevice: 'A device of this account could not be verified. Ask them to open Catbird, and try again.',
  UnconfirmedMembers: 'First answer the question about the new members of this conversation.',
  TooManyTransfers: 'This device has sent its history too often today. Try again tomorrow, or use a backup.',
  TransferTampered: 'Something has interfered with the transfer, so it was stopped. Try again, or use a backup.',
  ArchiveTooNew: 'A newer version of Catbird has made this backup. Reload the page, and try again.',
  TransferEnded: 'The transfer was canceled on the other device, or has expired. Start it again on the new device.',
  WrongAccount: 'This backup belongs to another account. Sign in with that one to restore it.',
  ArchiveDamaged: 'This file is not a Catbird backup, or it is damaged.',
}

/** The server does not say why an account has no device, so the advice covers both usual causes. */
export const cannotInvite = (names: string): string =>
  `There is no device to invite for ${names}. They need to sign in to this app first. ` +
  'If they cannot, ask whoever runs this chat to let them in.'

/** Returns the code of a CatbirdError. */
export const codeOf = (error: unknown): string | undefined => (error instanceof CatbirdError ? error.code : undefined)

/** Reports whether the server has no room. Its error has the same code as a full quota of the account. */
export const isServerFull = (error: unknown): boolean =>
  error instanceof Object && 'message' in error && String(error.message).startsWith("the server's storage is full")

/** Returns a sentence for the user. A string stays as it is. */
export function describe(error: unknown): string {
  if (typeof error === 'string') return error
  const message = error instanceof Error ? error.message : 'Something went wrong. Try again.'
  const text = TEXTS[codeOf(error) ?? ''] ?? message.replace(/did:plc:\w+(#[\w-]*)?/g, 'this account')
  return text.charAt(0).toUpperCase() + text.slice(1) + (/[.?!]$/.test(text) ? '' : '.')
}
