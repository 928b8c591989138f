/** The errors that the client raises itself. */
export type ClientErrorCode =
  | 'ArchiveDamaged' // The archive is damaged or incomplete. Nothing was imported. Use another archive.
  | 'ArchiveTooNew' // A later version of this package has written the archive. Upgrade it.
  | 'Closed' // `close()` was called. Stored changes continue after the next `open()`.
  | 'DeviceRemoved' // The account has removed this device. Start again with an empty store and a new `deviceId`.
  | 'FileDamaged' // A file does not match its message. Ask the sender for it again.
  | 'GroupBroken' // The device cannot join the MLS group. Call `replace()`.
  | 'HandleNotFound' // No account has the handle, or the account does not confirm it. Let the user correct it.
  | 'HandlerFailed' // An event: your handler has failed with `cause`. Unless `temporary`, the message is skipped.
  | 'IdentityUnavailable' // A key or a handle cannot be looked up or published. Try again later.
  | 'InvalidKeyPackage' // A faulty device was left out of an invitation. It repairs itself when it next opens.
  | 'InvalidMessage' // An entry of the log cannot be processed. Log the error.
  | 'InvalidRequest' // The message names an invalid argument.
  | 'MessageNotFound' // The device has no message with this id, or it is deleted or has expired.
  | 'NetworkError' // The server cannot be reached. Repeat calls that are not changes.
  | 'NoKeyPackages' // An account has no trusted device. Its user must open the app, and a private service must allow it.
  | 'NotProtected' // The conversation is plain. Members must update their apps, or after a restore its creator must come online.
  | 'OutcomeUnknown' // A message may have arrived, and cannot safely be repeated. Let the user decide.
  | 'PdsTooOld' // OAuth needs version 0.5.1 or later of the account's PDS. Signing in again does not help.
  | 'PictureUnreadable' // A picture cannot be decoded here, so its metadata cannot be removed. Let the user send it as a file.
  | 'PlatformUnsupported' // The JavaScript runtime lacks an API. The message says what to install.
  | 'ProfileMissing' // The device lacks the group's profile. Try later, or pass all three fields to `setProfile()`.
  | 'PushEnded' // The push service has ended the subscription, and `subscribeInBrowser` got no other. Get a new endpoint.
  | 'PushNotRenewed' // `renewPush` has failed. The earlier subscription stays.
  | 'QueueFull' // Too many changes or calls wait. Let earlier ones finish.
  | 'SignedOut' // The user must sign in again. Queued changes are kept.
  | 'StoreFailed' // The store is unusable or belongs to another device, or `storeKey` is wrong. Fix that, and reopen it.
  | 'StoreFull' // A file does not fit, or `fetchFilesTotal` is reached. The client continues. Suggest `freeFiles()`.
  | 'StoreLocked' // Another process or tab uses the store. Close it.
  | 'StoreTooNew' // A later version of this package has written the store. It was not changed. Upgrade the package.
  | 'TimedOut' // `loadInbox()`, `readNotification`, `readPush` or a handler of messages has reached its time limit.
  | 'TokenUnavailable' // `token()` has failed or did not return. The client calls it again.
  | 'TooManyTransfers' // The device has answered 20 history requests within a day.
  | 'TransferEnded' // The history request was rejected, canceled or answered elsewhere, or has expired. Ask again.
  | 'TransferTampered' // The transfer is not from the other device. Nothing was imported. Ask again.
  | 'UnconfirmedMembers' // Nothing was sent. Show `info.unconfirmed`, and call `approve()` or `remove()`.
  | 'Unexpected' // A bug. See `cause`, and report it.
  | 'UnknownField' // An event: `post()` or `edit()` has sent a message without a field that you passed. Use `custom`.
  | 'UntrustedDevice' // The identity has rejected a device. The client removes it, and drops its messages.
  | 'UploadFailed' // A file's bytes do not arrive. Let the user retry. The operator should check the proxy or CORS rules.
  | 'WrongAccount' // The archive belongs to another account.
  | 'VideoUnreadable' // A video is damaged, or its format's metadata cannot be removed. Let the user send it as a file.
  | 'WrongRecoveryCode' // The code is mistyped, or belongs to another archive.

export type ErrorCode = ClientErrorCode | (string & {})

/** The type of all errors of this package. Use `code` to tell them apart. */
export class CatbirdError extends Error {
  override readonly name = 'CatbirdError'
  /** Whether the same call may succeed later. */
  readonly temporary: boolean
  /** With NoKeyPackages, all accounts that have no usable device. With IdentityUnavailable, the invitees who cannot be looked up. */
  declare readonly dids?: string[]
  /** With AccountNotAllowed, whom to ask for access. */
  declare readonly contact?: string

  constructor(
    readonly code: ErrorCode,
    message: string,
    options: { cause?: unknown; temporary?: boolean; dids?: string[]; contact?: string } = {},
  ) {
    super(message, options)
    this.temporary = options.temporary ?? false
    if (options.dids) this.dids = options.dids
    if (options.contact) this.contact = options.contact
  }
}

/** An error in a form that can be stored or sent to another tab. */
export type ErrorData = Pick<CatbirdError, 'code' | 'message' | 'temporary' | 'dids' | 'contact'>

export function toError(cause: unknown, code: ErrorCode = 'Unexpected', temporary = false): CatbirdError {
  return cause instanceof CatbirdError ? cause : new CatbirdError(code, String(cause), { cause, temporary })
}

export function toData(error: unknown): ErrorData {
  const { code, message, temporary, dids, contact } = toError(error)
  return { code, message, temporary, ...(dids && { dids }), ...(contact && { contact }) }
}

export const fromData = (data: ErrorData) => new CatbirdError(data.code, data.message, data)

export const hasCode = (error: unknown, ...codes: ErrorCode[]) =>
  error instanceof CatbirdError && codes.includes(error.code)

/** Returns a rejection handler that turns the given errors into undefined. */
export function ignore(...codes: ErrorCode[]) {
  return (error: unknown): undefined => {
    if (!hasCode(error, ...codes)) throw error
  }
}

/**
 * Reports whether the server refuses the account itself. Inside the client such an error is temporary, so that queued
 * changes continue once the account is admitted again.
 */
export const refusesAccount = (code: unknown) =>
  code === 'AccountInactive' || code === 'AccountBanned' || code === 'AccountNotAllowed'

/** Returns the error as the app receives it. For the app, a refusal of the account is not temporary. */
export function forApp(cause: unknown): CatbirdError {
  const error = toError(cause)
  const { code, message, contact } = error
  return refusesAccount(code) ? new CatbirdError(code, message, { cause: error.cause, contact }) : error
}
