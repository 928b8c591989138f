import type { CatbirdError } from '../base/errors.js'

/** A backup as the server lists it. */
export interface BackupInfo {
  id: string
  /** The device that writes it, which may have been removed since. */
  deviceId: string
  /** Whether this device writes it. */
  own: boolean
  updatedAt: string
  expiresAt: string
  /** In bytes. */
  size: number
}

export interface BackupList {
  /** Newest first. */
  backups: BackupInfo[]
  /** The bytes that all backups of the account may use together. 0 if the server accepts no backups. */
  quota: number
}

/** The state of this device's backup. */
export interface BackupStatus {
  /** When the backup was last complete. Missing if it has never been complete. */
  completeAt?: string
  /** Why the last attempt has failed, unless the cause was temporary. */
  error?: CatbirdError
  /** The ids of the conversations with messages that are too large for the backup, or that exceed its quota. */
  incomplete?: string[]
}

export interface RestoreSummary {
  /** How many backups the code has opened. */
  backups: number
  /** The number of messages in the backups, including those that this device already had. */
  messages: number
  /** The number of parts of the backups that were missing or damaged. */
  missing: number
  /** When the newest backup was written. This device's own backup counts only if there is no other. */
  createdAt: string
  /** Set if the newest backup was interrupted or full, so that it lacks messages from before `createdAt`. */
  partial?: true
  /** The id of this device's backup under another code, which gets no more messages. See replaceBackup(). */
  earlier?: string
}
