import { decode } from '@msgpack/msgpack'

/** Returns the keys of the records that have a text. Each part in the head of a conversation counts as a record. */
export function recordsWith(values: Iterable<[string, Uint8Array]>, text: string): string[] {
  const has = ([, bytes]: [string, Uint8Array]) => Buffer.from(bytes).includes(text)
  return [...values].filter(has).flatMap(([key, value]) => {
    if (!/^conversation\/[^/]+$/.test(key)) return [key]
    const { inline } = decode(value) as { inline: [string, Uint8Array][] }
    return inline.filter(has).map(([name]) => `${key}/${name}`)
  })
}
