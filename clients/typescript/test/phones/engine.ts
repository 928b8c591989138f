// What the Hermes of today's React Native has, and the last release of its command line, 0.12, lacks.
const DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'
const VALUES = new Uint8Array(128)
for (let i = 0; i < DIGITS.length; i++) VALUES[DIGITS.charCodeAt(i)] = i

function toLatin(bytes: Uint8Array): string {
  const parts: string[] = []
  for (let at = 0; at < bytes.length; at += 4096)
    parts.push(Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + 4096)) as string)
  return parts.join('')
}

function btoa(text: string): string {
  const groups: string[] = []
  for (let at = 0; at < text.length; at += 3) {
    const bits = (text.charCodeAt(at) << 16) | (text.charCodeAt(at + 1) << 8) | text.charCodeAt(at + 2)
    groups.push(DIGITS[bits >> 18]! + DIGITS[(bits >> 12) & 63]! + DIGITS[(bits >> 6) & 63]! + DIGITS[bits & 63]!)
  }
  return groups
    .join('')
    .slice(0, Math.ceil((text.length * 4) / 3))
    .padEnd(4 * groups.length, '=')
}

function atob(padded: string): string {
  const text = padded.replace(/=+$/, '')
  const bytes = new Uint8Array((text.length * 3) >> 2)
  for (let at = 0, length = 0, bits = 0; at < text.length; at++) {
    bits = (bits << 6) | VALUES[text.charCodeAt(at)]!
    if (at % 4 > 0) bytes[length++] = bits >> (6 - 2 * (at % 4))
  }
  return toLatin(bytes)
}

class TextEncoder {
  encode(text = ''): Uint8Array {
    const latin = unescape(encodeURIComponent(text.replace(/[\ud800-\udfff]/gu, '\ufffd')))
    const bytes = new Uint8Array(latin.length)
    for (let at = 0; at < latin.length; at++) bytes[at] = latin.charCodeAt(at)
    return bytes
  }

  encodeInto(text: string, target: Uint8Array) {
    const done = { read: 0, written: 0 }
    for (const character of text) {
      const bytes = this.encode(character)
      if (done.written + bytes.length > target.length) break
      target.set(bytes, done.written)
      done.read += character.length
      done.written += bytes.length
    }
    return done
  }
}

class TextDecoder {
  decode(data: Uint8Array | ArrayBuffer = new Uint8Array()): string {
    const latin = toLatin(data instanceof Uint8Array ? data : new Uint8Array(data))
    try {
      return decodeURIComponent(escape(latin))
    } catch {
      return latin.replace(/[\x80-\xff]/g, '\ufffd')
    }
  }
}

function define(target: object, members: object): void {
  for (const [name, value] of Object.entries(members))
    Object.defineProperty(target, name, { value, writable: true, configurable: true })
}

function at(this: ArrayLike<unknown>, index: number): unknown {
  return this[index < 0 ? this.length + index : index]
}

define(globalThis, { atob, btoa, TextEncoder, TextDecoder })
define(Symbol, { asyncIterator: Symbol.for('Symbol.asyncIterator') })
define(Object.getPrototypeOf(Uint8Array.prototype) as object, { at })
define(String.prototype, { at })
define(Array.prototype, {
  at,
  toSpliced(this: unknown[], start: number, count: number, ...items: unknown[]) {
    const copy = [...this]
    copy.splice(start, count, ...items)
    return copy
  },
  with(this: unknown[], index: number, value: unknown) {
    const copy = [...this]
    copy.splice(index, 1, value)
    return copy
  },
})
const settle = (promise: unknown) =>
  Promise.resolve(promise).then(
    value => ({ status: 'fulfilled', value }),
    (reason: unknown) => ({ status: 'rejected', reason }),
  )
define(Promise, { allSettled: (all: Iterable<unknown>) => Promise.all(Array.from(all, settle)) })

export {}
