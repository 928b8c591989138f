// The files in scenes/ are MessagePack, compressed with Brotli.
import { readFileSync } from 'node:fs'
import { brotliDecompressSync } from 'node:zlib'
import { decode } from '@msgpack/msgpack'

export const readScene = (name: string): unknown =>
  decode(new Uint8Array(brotliDecompressSync(readFileSync(`test/stores/scenes/${name}.br`))))
