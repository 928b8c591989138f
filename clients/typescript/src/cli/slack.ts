// Turns the JSON of a Slack webhook into text.

export type Json = Record<string, unknown>

export const objectOf = (value: unknown) => Object(value) as Json
export const show = (value: unknown) => (typeof value === 'string' ? value : value == null ? '' : JSON.stringify(value))
export const join = (separator: string, parts: unknown[]) => parts.map(show).filter(Boolean).join(separator)

/** The keys of blocks and attachments that have text, in the order in which Slack shows it. */
const SHOWN = `pretext author_name author_link title title_link title_url text fields blocks elements description
  accessory alt_text url video_url image_url thumb_url footer actions`.split(/\s+/)
/** The keys of a request that are for Slack itself. */
export const SETTINGS = /^(token|channel|icon_\w+|unfurl_\w+|link_names|mrkdwn|parse|as_user|thread_ts|response_type)$/

/** The emoji that alerts and build tools use. Other names stay as they are written. */
const NAMES = `warning ⚠️ rotating_light 🚨 fire 🔥 boom 💥 x ❌ no_entry ⛔ no_entry_sign 🚫 exclamation ❗ heavy_exclamation_mark ❗
  bangbang ‼️ question ❓ sos 🆘 skull 💀 bug 🐛 white_check_mark ✅ heavy_check_mark ✔️ heavy_multiplication_x ✖️ ok 🆗
  +1 👍 thumbsup 👍 -1 👎 thumbsdown 👎 tada 🎉 rocket 🚀 sparkles ✨ star ⭐ zap ⚡ eyes 👀 wave 👋 smile 😄 heart ❤️
  green_heart 💚 broken_heart 💔 red_circle 🔴 large_orange_circle 🟠 large_yellow_circle 🟡 large_green_circle 🟢
  large_blue_circle 🔵 white_circle ⚪ black_circle ⚫ information_source ℹ️ bell 🔔 mega 📣 lock 🔒 unlock 🔓 key 🔑
  hourglass ⌛ hourglass_flowing_sand ⏳ alarm_clock ⏰ construction 🚧 wrench 🔧 gear ⚙️ package 📦 memo 📝 link 🔗
  mag 🔍 robot_face 🤖 arrow_up ⬆️ arrow_down ⬇️ arrow_right ➡️ chart_with_upwards_trend 📈 chart_with_downwards_trend 📉`
const EMOJI = new Map(Array.from(NAMES.matchAll(/(\S+) (\S+)/g), ([, name = '', emoji]) => [`:${name}:`, emoji]))
const withEmoji = (names: string) => names.replace(/:[^:]+:/g, name => EMOJI.get(name) ?? name)

/** Replaces Slack's markup. Colons in code, in a word or in a URL are not emoji. */
function fromMarkup(text: string): string {
  const readable = (_: string, target: string, label = '') => {
    const [sign = '', name] = [target.at(0), target.slice(1)]
    if (!'@#!'.includes(sign)) return label && label !== target ? `${label} (${target})` : target
    if (/^!(date|subteam)\^/.test(target)) return label || name
    return (sign === '#' ? '#' : '@') + (label.replace(/^[@#]/, '') || name)
  }
  return text
    .replace(/`[^`]*`|(?<![\w:/=])((?::[\w+-]+:){1,50})(?![\w:])/g, (all, names?: string) =>
      names ? withEmoji(names) : all,
    )
    .replace(
      /<([@#][\w-]+|!(?:here|channel|everyone)|(?:!date\^|!subteam\^|mailto:|\w+:\/\/)[^<>|]+)(?:\|([^<>]*))?>/g,
      readable,
    )
    .replaceAll('&lt;', '<')
    .replaceAll('&gt;', '>')
    .replaceAll('&amp;', '&')
}

/** Returns an element of rich text, which has no markup. */
function inline({ type, text, url, name, fallback, timestamp, value, ...ids }: Json): string {
  if (type === 'emoji') return withEmoji(`:${show(name)}:`)
  if (ids.channel_id) return `#${show(ids.channel_id)}`
  const mentioned = ids.user_id ?? ids.usergroup_id ?? ids.range
  if (mentioned) return `@${show(mentioned)}`
  return text && url ? `${show(text)} (${show(url)})` : show(text ?? url ?? fallback ?? timestamp ?? value)
}

/** Appends the texts of blocks or attachments to `lines`. `key` is the one under which `value` was found. */
function collect(value: unknown, key: string, lines: string[] = []): string[] {
  const fields = objectOf(value)
  if (Array.isArray(value)) for (const item of value) collect(item, key, lines)
  else if (fields !== value || 'rawJSON' in fields) {
    if (SHOWN.includes(key)) lines.push(/link$|url$/.test(key) ? show(value) : fromMarkup(show(value)))
  } else if (/^rich_text_(section|quote|preformatted)$/.test(show(fields.type)))
    lines.push(join('', [fields.elements].flat().map(objectOf).map(inline)))
  else if (fields.type === 'markdown' || fields.type === 'raw_text') lines.push(show(fields.text))
  else if (key === 'fields' && !('text' in fields)) lines.push(fromMarkup(join(': ', [fields.title, fields.value])))
  else
    for (const name of new Set([...SHOWN, ...Object.keys(fields)]))
      if (name in fields) collect(fields[name], name, lines)
  return lines
}

/** Returns nothing for a fallback that only repeats one of the lines. */
const unlessIn = (lines: string[], fallback: unknown) => collect(fallback, 'text').filter(text => !lines.includes(text))

/** Returns `name: value` for each field that has a value. */
export const linesOf = (fields: Json) =>
  Object.entries(fields).flatMap(([name, value]) => (show(value) ? [`${name}: ${show(value)}`] : []))

/** Returns '' if the request is not in Slack's format. Fields that Slack does not know come last. */
export function fromSlack({ text, blocks, attachments, ...rest }: Json): string {
  const body = collect(blocks, 'blocks')
  const attached = [attachments].flat().flatMap(attachment => {
    const lines = collect(attachment, 'text')
    return [...lines, ...unlessIn(lines, show(objectOf(attachment).fallback))]
  })
  const known = join('\n', [...unlessIn(body, show(text)), ...body, ...attached])
  // Some senders repeat the text as `content`, for Discord.
  const others = Object.entries(rest).filter(
    ([name, value]) => !SETTINGS.test(name) && !(name === 'content' && value === text),
  )
  return known && join('\n', [known, ...linesOf(Object.fromEntries(others))])
}
