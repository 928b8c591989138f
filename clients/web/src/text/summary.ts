import type { FileKind, MessageSummary } from '@catbird/client'
import { unstyled } from './styles.js'
import { excerpt, plain } from './text.js'
import { t } from './translate.js'

const MAX_LINES = 4

export function countFiles(count: number, kind?: FileKind): string {
  if (kind === 'image') return t('{count, plural, one {# photo} other {# photos}}', { count })
  if (kind === 'video') return t('{count, plural, one {# video} other {# videos}}', { count })
  if (kind === 'audio') return t('{count, plural, one {# recording} other {# recordings}}', { count })
  return t('{count, plural, one {# file} other {# files}}', { count })
}

/** Words a message in short, for the list of conversations, quotes, notifications and screen readers. */
export function wordSummary(
  { text = '', files = 0, fileKind, poll }: Partial<MessageSummary>,
  lines = MAX_LINES,
): string {
  if (poll) return t('Poll: {question}', { question: wordSummary({ text: text.split('\n')[0] }, lines) })
  const whole = plain(text).trim()
  if (!whole) return files > 0 ? countFiles(files, fileKind) : t('A message')
  const start = excerpt(whole, lines)
  return unstyled(start) + (start.length < whole.length ? '…' : '')
}
