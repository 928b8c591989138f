export interface Commit {
  commit: Uint8Array
  groupInfo: Uint8Array
  welcome?: Uint8Array
}

/** Sends a commit to the server. If this throws, the library must stay in its epoch. */
export type Submit = (commit: Commit) => Promise<void>

export interface Leaf {
  identity: string
  hasKey(signatureKey: Uint8Array): boolean
}

/** What a device needs from an MLS library, for one group. All messages are wrapped in MLSMessage. */
export interface Library {
  readonly signatureKey: Uint8Array
  keyPackages(count: number): Promise<Uint8Array[]>
  /** With `protection`, the group is protected. */
  create(groupId: Uint8Array, protection?: { admin: string; profile: Uint8Array }): Promise<void>
  join(welcome: Uint8Array): Promise<void>
  joinExternally(groupInfo: Uint8Array, tree: Uint8Array | undefined, submit: Submit): Promise<void>
  /** Adds key packages or removes leaves. With neither, it updates the own leaf. */
  commit(add: Uint8Array[], remove: string[], submit: Submit): Promise<void>
  encrypt(data: Uint8Array): Promise<Uint8Array>
  /** Returns the content of an application message, and the identity of its sender. */
  process(message: Uint8Array): Promise<{ sender: string; data: Uint8Array } | undefined>
  epoch(): Promise<number>
  leaves(): Promise<Leaf[]>
  /** MLS-Exporter(label, "", 32) */
  exportKey(label: string): Promise<Uint8Array>
  close?(): Promise<void>
}
