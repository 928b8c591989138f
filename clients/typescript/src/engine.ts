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
  /** Includes the ratchet tree and allows external commits. */
  groupInfo: Uint8Array
  /** The state after the commit. */
  group: Group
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
  /** All leaves except this device's own. */
  readonly peers: Leaf[]
  readonly hasProposals: boolean
  encrypt(data: Uint8Array): Promise<{ message: Uint8Array; group: Group }>
  /** Adds key packages and removes leaves. It must not commit pending proposals that add or change a leaf. */
  commit(add: Uint8Array[], remove: Leaf[]): Promise<Commit>
  process(message: Uint8Array): Promise<Processed>
  /** Returns 32 bytes from the MLS exporter. */
  exportSecret(label: string): Promise<Uint8Array>
  encode(): Uint8Array
}

/**
 * An MLS implementation. All messages are encoded as MLSMessage (RFC 9420, section 6).
 * The engine verifies signatures and throws on invalid input. The client verifies identities.
 */
export interface Engine {
  readonly cipherSuite: string
  createSigner(did: string, deviceId: string): Promise<Signer>
  createKeyPackage(signer: Signer): Promise<KeyPackage>
  keyPackageOwner(message: Uint8Array): DeviceKey
  createGroup(signer: Signer, id: string): Promise<Group>
  /** Joins with the key package that the welcome is encrypted to, and returns that package. */
  join<K extends KeyPackage>(welcome: Uint8Array, keyPackages: K[]): Promise<{ group: Group; used: K }>
  /** Creates an external commit, which replaces the leaf with the same identity if there is one. */
  joinExternally(signer: Signer, groupInfo: Uint8Array): Promise<Commit>
  decode(state: Uint8Array): Group
}
