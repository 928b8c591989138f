import { CatbirdError } from '@catbird/client'

const TEXTS: Partial<Record<string, string>> = {
  NetworkError: 'The server cannot be reached. Check your connection, and try again.',
  IdentityUnavailable: 'The server of an account cannot be reached. Try again later.',
  TokenUnavailable: 'The server of your account cannot be reached. Try again later.',
  SignedOut: 'Your session has expired. Sign in again.',
  NoKeyPackages: 'This account cannot be invited at the moment.',
  StoreFull: 'This device has no room for more photos and files. You can free space in the settings.',
  PictureUnreadable: 'This file is not a picture that the browser can read. Choose a PNG, JPEG or WebP file.',
  UploadTooLarge: 'The file is too large for this server.',
  TransferEnded: 'The transfer was canceled on the other device, or has expired.',
  WrongAccount: 'This backup belongs to another account.',
  ArchiveDamaged: 'This file is not a Catbird backup, or it is damaged.',
}

/** The server does not say why an account has no device, so the advice covers both usual causes. */
export const cannotInvite = (names: string): string =>
  `There is no device to invite for ${names}. They need to sign in to this app first. ` +
  'If this service is private, ask its operator to allow them.'

/** Returns the code of a CatbirdError. */
export const codeOf = (error: unknown): string | undefined => (error instanceof CatbirdError ? error.code : undefined)

/** Reports whether the server has no room. Its error has the same code as a full quota of the account. */
export const isServerFull = (error: unknown): boolean =>
  error instanceof Object && 'message' in error && String(error.message).startsWith("the server's storage is full")

/** Returns a sentence for the user. A string stays as it is. */
export function describe(error: unknown): string {
  if (typeof error === 'string') return error
  const text = TEXTS[codeOf(error) ?? ''] ?? (error instanceof Error ? error.message : 'Something went wrong.')
  return text.charAt(0).toUpperCase() + text.slice(1) + (/[.?!]$/.test(text) ? '' : '.')
}
