export interface HistoryProgress {
  /** An import verifies all messages before it stores the first. In a transfer, it first waits for the old device. */
  phase: 'exporting' | 'waiting' | 'verifying' | 'importing'
  /** The number of messages that this phase has handled, including those before an interruption. */
  done: number
  /** An estimate until the phase ends, and 0 while waiting. */
  total: number
}

export interface HistoryOptions {
  onProgress?: (progress: HistoryProgress) => void
  /** Stops the call, which then rejects with the signal's reason. */
  signal?: AbortSignal
}

export interface ExportOptions extends HistoryOptions {
  /** Whether the archive includes the files that this device keeps. Default: false. */
  files?: boolean
}

/** What an archive contains, including messages that this device already had. */
export interface HistorySummary {
  conversations: number
  messages: number
  /** The number of files. Missing if the archive has none. */
  files?: number
  /** When the archive was written. */
  createdAt: string
}

export interface TransferSummary extends HistorySummary {
  /** The ids of the conversations whose earlier messages this device still lacks, or shows only after `accept()`. */
  incomplete: string[]
}

/** A file, its bytes, or a function that opens it from the start. An import reads it twice. */
export type ArchiveSource = Blob | Uint8Array | (() => ReadableStream<Uint8Array> | Promise<ReadableStream<Uint8Array>>)

/** The request of this device for the history of another one. */
export interface OwnHistoryRequest {
  readonly expiresAt: string
  /** Whether confirm() has been called. If so, call it again after a restart. */
  readonly confirmed: boolean
  /** Waits until an old device answers, and returns the code that the user must compare. */
  code(options?: Pick<HistoryOptions, 'signal'>): Promise<{ code: string; deviceId: string }>
  /** Call it once the user has said that the codes match. It waits for the archive and imports it. */
  confirm(options?: HistoryOptions): Promise<TransferSummary>
  /** Ends the request on both devices. */
  cancel(): Promise<void>
}

/** The request of another device of the account. It is a snapshot. */
export interface HistoryRequest {
  readonly id: string
  /** The device that asks, according to the server. Only the code proves it. */
  readonly deviceId: string
  readonly createdAt: string
  readonly expiresAt: string
  /** `comparing` follows code(), and `approved` lasts until approve() has uploaded everything. */
  readonly status: 'new' | 'comparing' | 'approved' | 'sent'
  /** Makes this device the one that answers, and returns the code that the user must compare. */
  code(options?: Pick<HistoryOptions, 'signal'>): Promise<string>
  /**
   * Call it once the user has said that the codes match. It uploads the archive, or resumes an interrupted upload if
   * `files` is the same.
   */
  approve(options?: ExportOptions): Promise<void>
  /** Ends the request on both devices. */
  reject(): Promise<void>
}
