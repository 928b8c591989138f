// Turns the body of a webhook into the text of a message. Every step takes linear time.
import { fromSlack, join, linesOf, objectOf, SETTINGS, show, type Json } from './slack.js'
import { plainText } from './terminal.js'

const FORMATS = 'send plain text, a form with text=, or JSON in the format of Slack or Alertmanager'
/** curl labels any body as a form, so only a body that starts like one is read as one. */
const FORM = /^([\w.-]+=[^&\s]*&){0,50}(payload|text)=/
/** More alerts than this begin with their number, because the message may be shortened. */
const COUNTED_ABOVE = 10
const STATES = new Map<unknown, string>([
  ['firing', '🔥 Firing'],
  ['resolved', '✅ Resolved'],
])

/** A request that can never succeed. */
export class BadRequest extends Error {
  constructor(
    message: string,
    readonly status = 400,
  ) {
    super(message)
  }
}

function decode(bytes: Uint8Array, charset: string): string {
  try {
    const text = new TextDecoder(charset, { fatal: true }).decode(bytes)
    // UTF-16 can be valid in another charset or byte order, and then has these characters.
    if (!text.includes('\0') && !text.startsWith('\ufffe')) return text
  } catch (error) {
    if (error instanceof RangeError) throw new BadRequest('the charset is unknown', 415)
  }
  throw new BadRequest(
    'the text is not in the charset that Content-Type states, by default UTF-8, or has a NUL. To send a file, add ?file=NAME',
  )
}

/** Reads a form or a query. Unlike URLSearchParams, it refuses bytes that are not text. */
export function fieldsOf(encoded: string, charset = 'utf-8'): [name: string, value: string][] {
  const isRaw = encoded.includes(' ') // With a space, it was not encoded, so a + or an & can be text.
  const unescape = (part: string) =>
    part.replace(/(%[\da-f]{2}){1,100000}/gi, run => decode(Buffer.from(run.replaceAll('%', ''), 'hex'), charset))
  return (isRaw ? encoded.split(/&(?=[\w.-]+=)/) : encoded.replaceAll('+', ' ').split('&')).map(field => {
    const [name = ''] = field.split('=', 1)
    return [unescape(name), unescape(field.slice(name.length + 1))]
  })
}

/** Returns the text for a body with this Content-Type, or throws BadRequest. Senders often label JSON as plain text. */
export function textOf(bytes: Uint8Array, contentType = ''): string {
  const type = contentType.toLowerCase()
  const charset = /charset="?([\w-]+)/.exec(type)?.[1] ?? 'utf-8'
  const body = decode(bytes, charset)
  const isForm = type.includes('urlencoded') && FORM.test(body)
  const text = plainText(isForm ? fromForm(body, charset) : fromJson(body) || (type.includes('json') ? '' : body))
  if (!text) throw new BadRequest(`the body is empty, is not valid JSON, or has no text: ${FORMATS}`)
  return text
}

function fromForm(body: string, charset: string): string {
  const fields = fieldsOf(body, charset).filter(([name]) => !SETTINGS.test(name))
  const isText = ([name]: string[]) => name === 'text' || name === 'payload'
  const texts = fields.filter(isText).map(([name, value]) => (name === 'text' ? value : fromJson(value)))
  const others = fields.filter(field => !isText(field)).map(field => join(': ', field))
  return texts.every(Boolean) ? join('\n', [...texts, ...others]) : ''
}

/** Keeps a number as it is written, such as 1.10 or a long id. */
const exactly = (_: string, value: unknown, { source = '' } = {}) =>
  typeof value === 'number' && String(value) !== source ? (JSON as RawJson).rawJSON(source) : value
type RawJson = JSON & { rawJSON(source: string): unknown }

/** Returns '' for anything but the formats of Slack and Alertmanager. */
function fromJson(body: string): string {
  try {
    const json = objectOf(JSON.parse(body, exactly))
    const alerts = [json.alerts].flat().map(objectOf)
    return alerts.some(({ labels }) => labels) ? fromAlertmanager(json, alerts) : fromSlack(json)
  } catch {
    return '' // It is not JSON, or is nested too deeply.
  }
}

/** Grafana's requests have the same format, with a title, a message and further fields in each alert. */
function fromAlertmanager({ title, text, message, truncatedAlerts }: Json, alerts: Json[]): string {
  const pairs = (values: Json) => Object.entries(values).map(([name, value]) => `${name}=${show(value)}`)
  const describe = ({ status, labels, annotations, generatorURL, ...rest }: Json) => {
    const { alertname, ...others } = objectOf(labels)
    const { summary, description, message, runbook_url: runbook, ...notes } = objectOf(annotations)
    const heading = join(': ', [STATES.get(status) ?? status, alertname])
    const values = join(', ', [...pairs(notes), ...pairs(others)])
    const more = linesOf({ ...rest, startsAt: '', endsAt: '', fingerprint: '' })
    return join('\n', [heading, summary, description, message, values, runbook, generatorURL, ...more])
  }
  const more = truncatedAlerts ? `and ${show(truncatedAlerts)} more` : ''
  const count = alerts.length > COUNTED_ABOVE ? `${String(alerts.length)} alerts` : ''
  return join('\n\n', [count, title, text, message, ...alerts.map(describe), more])
}
