const KEEP_MS = 60_000

/** Downloads a file, with today's date in its name. */
export function saveFile(blob: Blob, name: string, extension: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(blob)
  link.download = `${name}-${new Date().toISOString().slice(0, 10)}.${extension}`
  link.click()
  setTimeout(() => {
    URL.revokeObjectURL(link.href)
  }, KEEP_MS)
}
