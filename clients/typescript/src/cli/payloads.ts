// Turns the body of a webhook into the text of a message.
import { plainText } from './terminal.js'

type Json = Record<string, unknown>

const objectOf = (value: unknown) => Object(value) as Json
const listOf = (value: unknown) => (Array.isArray(value) ? value.map(objectOf) : [])
const join = (separator: string, parts: unknown[]) =>
  parts.filter(part => typeof part === 'string' && part !== '').join(separator)

/** Returns '' if the body has no text. Senders often label JSON and plain text as forms, as curl does. */
export function textOf(body: string, type = ''): string {
  const json = parse(body.startsWith('payload=') ? (new URLSearchParams(body).get('payload') ?? '') : body)
  const isPlain = type.startsWith('text/plain')
  const known = json && !isPlain && (Array.isArray(json.alerts) ? fromAlertmanager(json) : fromSlack(json))
  if (typeof known === 'string' && known !== '') return known
  return type.includes('json') ? '' : plainText(body)
}

function parse(text: string): Json | undefined {
  try {
    return objectOf(JSON.parse(text))
  } catch {
    return undefined
  }
}

function fromSlack({ text, attachments }: Json): string {
  const attached = listOf(attachments).map(a => join('\n', [a.pretext, a.title, a.text]) || a.fallback)
  return join('\n', [text, ...attached])
    .replace(/<((?:https?|mailto):[^<>|]+)(?:\|([^<>]*))?>/g, (_, url: string, label?: string) =>
      label ? `${label} (${url})` : url,
    )
    .replaceAll('&lt;', '<')
    .replaceAll('&gt;', '>')
    .replaceAll('&amp;', '&')
    .trim()
}

function fromAlertmanager({ alerts, truncatedAlerts }: Json): string {
  const describe = ({ status, labels, annotations }: Json) => {
    const { alertname, ...others } = objectOf(labels)
    const { summary, description, runbook_url: runbook } = objectOf(annotations)
    const pairs = Object.entries(others).map(([name, value]) => `${name}=${String(value)}`)
    const title = join(': ', [status === 'resolved' ? '✅ Resolved' : '🔥 Firing', alertname])
    return join('\n', [title, summary, description, join(', ', pairs), runbook])
  }
  const more = typeof truncatedAlerts === 'number' && truncatedAlerts > 0 && `and ${String(truncatedAlerts)} more`
  return join('\n\n', [...listOf(alerts).map(describe), more])
}
