// Reduces the data of Emojibase to what the picker needs. src/emoji/data.ts describes the result.
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname } from 'node:path'

const require = createRequire(import.meta.url)
export const EMOJI_PACKAGE = dirname(require.resolve('emojibase-data/package.json'))

/** The names are in English if Emojibase lacks the language. */
export function emojiFile(tag) {
  const locale = [tag.toLowerCase(), tag.split('-')[0], 'en'].find(name => existsSync(`${EMOJI_PACKAGE}/${name}`))
  const all = require(`emojibase-data/${locale}/data.json`).toSorted((a, b) => a.order - b.order)
  const { groups } = require(`emojibase-data/${locale}/messages.json`)
  const reduce = ({ emoji, label, tags = [], version, skins }) => ({
    // The data adds a variation selector even where the standard has none.
    text: emoji.replace(/^(\p{Emoji_Presentation})\ufe0f$/u, '$1'),
    label,
    tags: tags.join(' '),
    version,
    // Two people with different tones would need a second choice.
    tones: skins?.filter(({ tone }) => typeof tone === 'number').map(skin => skin.emoji),
  })
  return JSON.stringify(
    groups
      .filter(({ key }) => key !== 'component')
      .map(({ message, order }) => ({
        name: message[0].toUpperCase() + message.slice(1),
        emoji: all.filter(({ group }) => group === order).map(reduce),
      })),
  )
}
