// The tokens that start a session: the service tokens of a PDS, and those that a device signs itself.
import { fromBase64Url, randomId, toBase64Url, toUtf8 } from '../base/bytes.js'
import { parseObject } from '../base/json.js'
import { PREFIX } from './http.js'

const LIFETIME_SECONDS = 60

/** A device's key that the server has stored. */
export interface SessionKey {
  did: string
  deviceId: string
  /** The service, as the service token has named it. */
  audience: string
  sign(label: string, content: Uint8Array): Promise<Uint8Array>
}

/** Returns a token for one createSession. `now` is the server's time in milliseconds. */
export async function deviceToken(key: SessionKey, now: number): Promise<string> {
  const iat = Math.floor(now / 1000)
  const header = { alg: 'MLS', kid: key.deviceId }
  const purpose = { iss: key.did, aud: key.audience, lxm: `${PREFIX}createSession` }
  const claims = { ...purpose, iat, exp: iat + LIFETIME_SECONDS, jti: randomId() }
  const signed = `${toBase64Url(toUtf8(JSON.stringify(header)))}.${toBase64Url(toUtf8(JSON.stringify(claims)))}`
  return `${signed}.${toBase64Url(await key.sign('Catbird session', toUtf8(signed)))}`
}

/** Returns the first value of a JWT's claim, without verifying it. */
export function claimOf(token: string, name: 'iss' | 'aud'): string | undefined {
  try {
    const claims = parseObject(fromBase64Url(token.split('.')[1] ?? ''))
    const [value] = [claims?.[name]].flat()
    return typeof value === 'string' ? value : undefined
  } catch {
    return undefined // The server refuses it.
  }
}
