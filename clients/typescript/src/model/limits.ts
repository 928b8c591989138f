/** What a policy can allow. */
export const ACTIONS = ['add', 'remove', 'profile'] as const

// The limits of a profile.
export const MAX_NAME_LENGTH = 128
export const MAX_DESCRIPTION_LENGTH = 512
export const MAX_PICTURE_BYTES = 64 << 10
export const PICTURE_TYPES = ['image/png', 'image/jpeg', 'image/webp']
/** The longest time after which a message disappears, in seconds: ten years. */
export const MAX_EXPIRES_IN = 315_360_000
