/** The errors that the client raises itself. Server errors are listed in docs/api.md. */
export type ClientErrorCode =
  | 'Closed' // close() was called. Stored changes continue after the next open().
  | 'DeviceRemoved' // The account has removed this device.
  | 'GroupBroken' // The device cannot join the MLS group. See Conversation.replace.
  | 'IdentityUnavailable' // Identity.verify or Identity.publish threw an error.
  | 'InvalidMessage' // An entry of the log cannot be processed.
  | 'NetworkError'
  | 'NoKeyPackages' // The account has no trusted device that can be added.
  | 'QueueFull'
  | 'StoreFailed' // The store cannot be read or written, or the key is wrong.
  | 'StoreLocked' // Another process uses the store.
  | 'Unexpected'
  | 'UntrustedDevice' // Identity.verify has rejected a device.

export type ErrorCode = ClientErrorCode | (string & {})

/** The type of all errors of this package. Use `code` to tell them apart. */
export class CatbirdError extends Error {
  override readonly name = 'CatbirdError'
  /** Whether the same call may succeed later. */
  readonly temporary: boolean

  constructor(
    readonly code: ErrorCode,
    message: string,
    options: { cause?: unknown; temporary?: boolean } = {},
  ) {
    super(message, options)
    this.temporary = options.temporary ?? false
  }
}

/** An error in a form that can be stored or sent to another tab. */
export type ErrorData = Pick<CatbirdError, 'code' | 'message' | 'temporary'>

export function toError(cause: unknown, code: ErrorCode = 'Unexpected', temporary = false): CatbirdError {
  return cause instanceof CatbirdError ? cause : new CatbirdError(code, String(cause), { cause, temporary })
}

export function toData(error: unknown): ErrorData {
  const { code, message, temporary } = toError(error)
  return { code, message, temporary }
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
