import { t } from '../text/translate.js'

/** The contents of config.json. See docs/settings.md. */
export interface Config {
  service: string
  serviceDid: string
  handleResolver: string
  plcDirectory?: string
  signUpUrl?: string
  signUpNeedsLink?: boolean
  maxFileBytes?: number
  allowLocalhost: boolean
}

const TIMEOUT_MS = 30_000
/** The hosts in the config.json that comes with the app. */
const PLACEHOLDER = /\.example\.com(?![\w.-])/

/** Returns a file of the app's folder. */
export type Source = (name: string) => Promise<Response>

const host: Source = name => fetch(name, { cache: 'no-cache', signal: AbortSignal.timeout(TIMEOUT_MS) })

/** Fetches a JSON object from the app's folder. */
export async function fetchObject(name: string, source = host): Promise<Record<string, unknown>> {
  const response = await source(name).catch(() => undefined)
  if (!response?.ok) throw new Error(t('The file {name} cannot be loaded.', { name }))
  const value: unknown = await response.json().catch(() => undefined)
  if (typeof value !== 'object' || !value) throw new Error(t('The file {name} is not a valid JSON object.', { name }))
  return { ...value }
}

export async function loadConfig(source?: Source): Promise<Config> {
  const file = await fetchObject('config.json', source)
  const allowLocalhost = file.allowLocalhost === true
  const read = (name: string, pattern: RegExp, advice: string) => {
    const value = typeof file[name] === 'string' ? file[name].trim() : ''
    if (!pattern.test(value) || PLACEHOLDER.test(value)) throw new Error(advice)
    return value
  }
  const url = (name: string, advice: string) =>
    read(name, allowLocalhost ? /^https?:\/\/\S+$/ : /^https:\/\/\S+$/, advice).replace(/\/+$/, '')
  const { maxFileBytes } = file
  if (maxFileBytes !== undefined && !(Number(maxFileBytes) >= 1))
    throw new Error(t('In config.json, set "maxFileBytes" to the MAX_UPLOAD_BYTES of your Catbird server.'))
  return {
    service: url('service', t('In config.json, set "service" to the HTTPS URL of your Catbird server.')),
    serviceDid: read(
      'serviceDid',
      /^did:\w+:\S+$/,
      t('In config.json, set "serviceDid" to the SERVICE_DID of your Catbird server.'),
    ),
    handleResolver: url(
      'handleResolver',
      t('In config.json, set "handleResolver" to the HTTPS URL of a PDS that resolves handles.'),
    ),
    plcDirectory:
      file.plcDirectory === undefined
        ? undefined
        : url('plcDirectory', t('In config.json, set "plcDirectory" to the HTTPS URL of a PLC directory.')),
    signUpUrl: file.signUpUrl
      ? url('signUpUrl', t('In config.json, set "signUpUrl" to the HTTPS URL of a PDS that creates accounts.'))
      : undefined,
    signUpNeedsLink: file.signUpNeedsLink === true,
    maxFileBytes: maxFileBytes === undefined ? undefined : Number(maxFileBytes),
    allowLocalhost,
  }
}
