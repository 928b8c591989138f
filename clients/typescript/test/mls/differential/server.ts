import { MlsCheck } from '../validator.js'

/** See test/mlscheck/differential.go. */
interface Input {
  kind: 'create' | 'commit' | 'proposal' | 'keyPackage' | 'message' | 'content'
  data: Uint8Array
  groupInfo?: Uint8Array
  welcome?: Uint8Array
  protected?: boolean
  sender?: string
}

export interface Reading {
  error?: string
  leaves?: { index: number; did: string; deviceId: string; signatureKey: string }[]
  members?: string[]
  admins?: string[]
  tag?: string
  isProposal: boolean
  text: string
  files?: { url: string; size: number; key: string | null; nonce: string | null }[]
}

/** The server's parsers and rules. */
export class Server extends MlsCheck {
  constructor() {
    super('differential')
  }

  read(input: Input): Promise<Reading> {
    return this.call(input) as Promise<Reading>
  }
}
