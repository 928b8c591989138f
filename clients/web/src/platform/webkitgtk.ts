// WebKit on Linux refuses the Ed25519 and X25519 keys that start with a zero byte, which is one in 256 (WebKit bug
// 307095). A new device makes so many keys that its start would often fail. Other browsers never get to these repairs.

const MAX_ATTEMPTS = 5
/** An X25519 key in PKCS #8 ends with its 32 secret bytes. */
const SECRET_BYTES = 32

const hasName = (error: unknown, name: string) => error instanceof DOMException && error.name === name

export function repairWebCrypto(subtle: SubtleCrypto): void {
  const generateKey = subtle.generateKey.bind(subtle)
  const importKey = subtle.importKey.bind(subtle)
  Object.assign(subtle, {
    async generateKey(...args: Parameters<typeof generateKey>) {
      for (let attempt = 1; ; attempt++) {
        try {
          return await generateKey(...args)
        } catch (error) {
          if (attempt === MAX_ATTEMPTS || !hasName(error, 'OperationError')) throw error
        }
      }
    },
    importKey(...[format, data, algorithm, ...rest]: Parameters<typeof importKey>) {
      const imported = importKey(format, data, algorithm, ...rest)
      const name = typeof algorithm === 'string' ? algorithm : algorithm.name
      if (format !== 'pkcs8' || name !== 'X25519') return imported
      return imported.catch((error: unknown) => {
        const bytes = ArrayBuffer.isView(data)
          ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
          : new Uint8Array(data)
        if (!hasName(error, 'DataError') || bytes.at(-SECRET_BYTES) !== 0) throw error
        // X25519 ignores the three lowest bits of the first byte, so this is the same key.
        return importKey(format, bytes.with(-SECRET_BYTES, 1), algorithm, ...rest)
      })
    },
  })
}
