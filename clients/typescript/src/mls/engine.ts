/** A device and its public key. It uses an MLS basic credential with the identity `did#deviceId`. */
export interface DeviceKey {
  did: string
  deviceId: string
  signatureKey: Uint8Array
}

export interface Signer extends DeviceKey {
  privateKey: Uint8Array
}

export interface Leaf extends DeviceKey {
  index: number
}

export interface KeyPackage {
  message: Uint8Array
  /** The private keys, in a format of the engine's choice. */
  secrets: Uint8Array
}

export interface Commit {
  message: Uint8Array
  welcome?: Uint8Array
  /** Allows external commits. It includes the ratchet tree, unless `omitTree` is set. */
  groupInfo: Uint8Array
  /** The state after the commit. */
  group: Group
}

export interface CommitOptions {
  /** The server's time in milliseconds. The default is `Date.now()`. */
  now?: number
  /** Signed with the commit, but not encrypted. */
  authenticatedData?: Uint8Array
  /** New data for the extension of a protected conversation. The commit then also sets required_capabilities. */
  extension?: Uint8Array
  /** The data of the extension 0xF0C2 in the welcome's GroupInfo. */
  welcomeExtension?: Uint8Array
  /** Leaves the ratchet tree out of the GroupInfo if the group is protected, because the server has it. */
  omitTree?: boolean
  /** For an external commit, the encoded tree if the GroupInfo has none. */
  ratchetTree?: Uint8Array
}

export interface Joined {
  group: Group
  /** The leaf that has signed the welcome. */
  signer?: Leaf
  /** See `CommitOptions.welcomeExtension`. */
  extension?: Uint8Array
}

/** What everybody can see of an epoch. */
export interface PublicView {
  leaves: Leaf[]
  /** See `Group.extension`. */
  extension?: Uint8Array
}

/** An epoch without its secrets, each part encoded as in RFC 9420. */
export interface PublicState {
  groupContext: Uint8Array
  ratchetTree: Uint8Array
  confirmationTag: Uint8Array
}

export interface Followed {
  /** The argument of the next call of `Engine.follow`. */
  state: Uint8Array
  /** The leaf whose signature was verified. An external commit has none. */
  sender?: Leaf
  before: PublicView
  after: PublicView
}

export interface ProcessOptions {
  /**
   * The number of log entries of this epoch that the device never saw. The sender's ratchet may
   * advance by that many steps more than the usual 10,000, up to 1,000,000 in total.
   */
  skipped?: number
}

export interface KeyPackageCheck {
  /** The server's time in milliseconds. */
  now: number
  /** The group that the packages are for. Leave it out for a new group. */
  group?: Group
  /** The leaves that the same commit removes. */
  remove?: Leaf[]
}

export type Processed =
  | { kind: 'application'; group: Group; sender: Leaf; data: Uint8Array }
  | { kind: 'proposal' | 'commit'; group: Group }
  | { kind: 'removed' }

/** The state of an MLS group. It is immutable: operations return the next state. */
export interface Group {
  /** The group id in hexadecimal. */
  readonly id: string
  readonly epoch: number
  /**
   * All leaves except this device's own. Do not change the array. All states of an epoch share it, and the next epoch
   * may keep it if neither these leaves nor `extension` have changed.
   */
  readonly peers: Leaf[]
  readonly hasProposals: boolean
  /** The data of the extension that makes a conversation protected. */
  readonly extension?: Uint8Array
  /** Whether all leaves support that extension. Without this property, the device protects no conversation. */
  readonly canProtect?: boolean
  /** Returns the state of the epoch without any secret: the same bytes as `Engine.follow` returns for its commit. */
  observe?(): Uint8Array
  /** Returns the GroupContext as RFC 9420 encodes it. Without it, new devices cannot verify the commits since a bookmark. */
  encodeContext?(): Uint8Array
  /** `authenticatedData` is signed with the message, but not encrypted. */
  encrypt(data: Uint8Array, authenticatedData?: Uint8Array): Promise<{ message: Uint8Array; group: Group }>
  /** Adds key packages and removes leaves. It must not commit pending proposals that add or change a leaf. */
  commit(add: Uint8Array[], remove: Leaf[], options?: CommitOptions): Promise<Commit>
  /**
   * Never checks lifetimes, so that old log entries stay valid. An application message of this device's
   * own leaf is decrypted if its key is unused in this state, and later messages use later keys.
   */
  process(message: Uint8Array, options?: ProcessOptions): Promise<Processed>
  /** EncryptWithLabel of RFC 9420, section 5.1.3, with the encryption key of a peer's leaf. Returns an HPKECiphertext. */
  encryptTo?(leaf: Leaf, label: string, context: Uint8Array, data: Uint8Array): Promise<Uint8Array>
  /** DecryptWithLabel with the key of this device's leaf. An engine implements both or neither. */
  decryptOwn?(label: string, context: Uint8Array, ciphertext: Uint8Array): Promise<Uint8Array>
  /** Returns 32 bytes from the MLS exporter. */
  exportSecret(label: string): Promise<Uint8Array>
  encode(): Uint8Array
  /**
   * Returns the state in at most 70 parts, with names of lowercase letters and digits. A part that has
   * not changed is the same object as in the previous state, or as in the argument of `decodeParts`.
   * An application message changes only small parts. No part contains a key that has been used.
   */
  encodeParts?(): Record<string, Uint8Array>
}

/**
 * An MLS implementation. All messages are encoded as MLSMessage (RFC 9420, section 6).
 * The engine verifies signatures and throws on invalid input. The client verifies identities.
 * `now` is the server's time in milliseconds. The engine reads the local clock only if it is missing.
 */
export interface Engine {
  readonly cipherSuite: string
  createSigner(did: string, deviceId: string): Promise<Signer>
  /** SignWithLabel and VerifyWithLabel of RFC 9420, section 5.1.2. Without them, the device uses no bookmarks. */
  sign?(signer: Signer, label: string, content: Uint8Array): Promise<Uint8Array>
  verify?(key: DeviceKey, label: string, content: Uint8Array, signature: Uint8Array): Promise<boolean>
  createKeyPackage(signer: Signer, now?: number): Promise<KeyPackage>
  keyPackageOwner(message: Uint8Array): DeviceKey
  /** Returns when this engine has created the key package, in milliseconds. */
  keyPackageCreatedAt?(message: Uint8Array): number
  /** Reports whether the key package can be added to a protected conversation. */
  supportsProtection?(message: Uint8Array): boolean
  /** Like `Group.observe`, for a state from the server. Throws unless the tree has the hash that the context names. */
  observe?(state: PublicState): Promise<Uint8Array>
  /** Returns the devices in `PublicState.ratchetTree`, or none if it is malformed. Nothing is verified. */
  devicesIn?(ratchetTree: Uint8Array): DeviceKey[]
  /** Verifies the signature of a public commit or proposal, and applies it to the result of `observe` or of an earlier call. */
  follow?(state: Uint8Array, message: Uint8Array): Promise<Followed>
  /**
   * Returns for each key package the reason why it cannot be added, or undefined. A package must not share
   * a key or its identity with a remaining leaf or an earlier valid package. A commit of the valid ones succeeds.
   */
  checkKeyPackages?(messages: Uint8Array[], options: KeyPackageCheck): Promise<(string | undefined)[]>
  createGroup(signer: Signer, id: string, now?: number): Promise<Group>
  /** Joins with the key package that the welcome is encrypted to, and returns that package. */
  join<K extends KeyPackage>(welcome: Uint8Array, keyPackages: K[]): Promise<Joined & { used: K }>
  /**
   * Creates an external commit, which replaces the leaf with the same identity if there is one.
   * Throws if another leaf has the signer's signature key.
   */
  joinExternally(signer: Signer, groupInfo: Uint8Array, options?: CommitOptions): Promise<Commit>
  decode(state: Uint8Array): Group
  /** Reverses `Group.encodeParts`. An engine implements both or neither. */
  decodeParts?(parts: Record<string, Uint8Array>): Group
}
