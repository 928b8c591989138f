import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline/promises'

/** Returns a function that gives the password from a file, the environment or a prompt, in this order. */
export function passwordFrom(file?: string): () => Promise<string> {
  const given = file === undefined ? process.env.CATBIRD_PASSWORD : readFileSync(file === '-' ? 0 : file, 'utf8')
  if (given?.trim() === '') throw new Error(`${file ?? 'CATBIRD_PASSWORD'} is empty`)
  if (given?.includes('\0')) throw new Error('save the password as UTF-8')
  return async () => (given ?? (await ask())).trim()
}

async function ask(): Promise<string> {
  if (!process.stdin.isTTY) throw new Error('without a terminal, set CATBIRD_PASSWORD or pass --password-file')
  // The reader has no output stream, so the typed characters are not echoed.
  const reader = createInterface({ input: process.stdin, terminal: true })
  process.stderr.write('App password: ')
  try {
    return await new Promise((resolve, reject) => {
      reader.once('line', resolve).once('close', () => {
        reject(new Error('no password was entered'))
      })
    })
  } finally {
    reader.close()
    process.stderr.write('\n')
  }
}
