// Turns the body of a webhook into the text of a message.
import { plainText } from './terminal.js'

type Json = Record<string, unknown>

const objectOf = (value: unknown) => Object(value) as Json
const listOf = (value: unknown) => (Array.isArray(value) ? value.map(objectOf) : [])
const join = (separator: string, parts: unknown[]) =>
  [...new Set(parts)].filter(part => typeof part === 'string' && part !== '').join(separator)

/** Returns '' if the body has no text. Senders often label JSON as plain text, and curl labels any body as a form. */
export function textOf(body: string, type = ''): string {
  const form = type.includes('urlencoded') && /^(payload|text)=/.test(body) ? new URLSearchParams(body) : undefined
  const json = parse(form?.get('payload') ?? body)
  const known = json && (listOf(json.alerts).some(({ labels }) => labels) ? fromAlertmanager(json) : fromSlack(json))
  return plainText(known || (type.includes('json') ? '' : (form?.get('text') ?? body)))
}

function parse(text: string): Json | undefined {
  try {
    return objectOf(JSON.parse(text))
  } catch {
    return undefined
  }
}

/** Returns the texts and links in Slack's blocks, which nest. */
function textsIn(blocks: unknown): unknown[] {
  if (typeof blocks !== 'object' || !blocks) return []
  return Object.entries(blocks).flatMap(([name, value]: [string, unknown]) =>
    ['text', 'url'].includes(name) && typeof value === 'string' ? [value] : textsIn(value),
  )
}

function fromSlack({ text, blocks, attachments }: Json): string {
  const describe = (attachment: Json) => {
    const fields = listOf(attachment.fields).map(({ title, value }) => join(': ', [title, String(value)]))
    const details = join('\n', [attachment.text, ...fields, ...textsIn(attachment.blocks)]) || attachment.fallback
    return join('\n', [attachment.pretext, attachment.title, details, attachment.title_link])
  }
  return join('\n', [text, ...textsIn(blocks), ...listOf(attachments).map(describe)])
    .replace(/<((?:https?|mailto):[^<>|]+)(?:\|([^<>]*))?>/g, (_, url: string, label?: string) =>
      label ? `${label} (${url})` : url,
    )
    .replaceAll('&lt;', '<')
    .replaceAll('&gt;', '>')
    .replaceAll('&amp;', '&')
}

function fromAlertmanager({ alerts, truncatedAlerts }: Json): string {
  const pairs = (values: Json) => Object.entries(values).map(([name, value]) => `${name}=${String(value)}`)
  const describe = ({ status, labels, annotations, generatorURL }: Json) => {
    const { alertname, ...others } = objectOf(labels)
    const { summary, description, message, runbook_url: runbook, ...notes } = objectOf(annotations)
    const title = join(': ', [status === 'resolved' ? '✅ Resolved' : '🔥 Firing', alertname])
    const values = join(', ', [...pairs(notes), ...pairs(others)])
    return join('\n', [title, summary, description, message, values, runbook, generatorURL])
  }
  const more = typeof truncatedAlerts === 'number' && truncatedAlerts > 0 && `and ${String(truncatedAlerts)} more`
  return join('\n\n', [...listOf(alerts).map(describe), more])
}
