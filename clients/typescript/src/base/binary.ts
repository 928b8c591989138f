// A Blob keeps a file out of the heap, and reaches another tab without a copy. React Native's Blob cannot be made from
// bytes, so there a file stays a Uint8Array.

export type Binary = Blob | Uint8Array<ArrayBuffer>

export const hasBinaryBlobs = () => 'arrayBuffer' in Blob.prototype

/** The caller must not change the bytes afterwards. */
export const toBinary = (bytes: Uint8Array<ArrayBuffer>): Binary => (hasBinaryBlobs() ? new Blob([bytes]) : bytes)

/** Returns a copy that later changes of the bytes do not affect. */
export const copyToBinary = (bytes: Uint8Array<ArrayBuffer>) => toBinary(hasBinaryBlobs() ? bytes : bytes.slice())

/** Frees bytes that a Blob has a copy of, without waiting for the garbage collector. Older browsers cannot do that. */
export function free(bytes: Uint8Array, copy: Binary): void {
  if (copy instanceof Blob) (bytes.buffer as { transfer?: (length: number) => unknown }).transfer?.(0)
}

export const sizeOf = (data: Binary) => (data instanceof Blob ? data.size : data.length)

export async function readBinary(data: Binary): Promise<Uint8Array<ArrayBuffer>> {
  if (!(data instanceof Blob)) return data
  return new Uint8Array(await (hasBinaryBlobs() ? data.arrayBuffer() : readWithFileReader(data)))
}

function readWithFileReader(blob: Blob): Promise<ArrayBuffer> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader()
    reader.onloadend = () => {
      if (reader.result instanceof ArrayBuffer) resolve(reader.result)
      else reject(reader.error ?? new Error('the read was aborted'))
    }
    reader.readAsArrayBuffer(blob)
  })
}
