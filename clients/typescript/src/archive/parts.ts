// An archive on its way: its bytes are cut into private uploads, and the mailbox gets their encrypted list.
import { decode, encode } from '@msgpack/msgpack'
import { importKey, seal, unseal } from '../base/bytes.js'
import { CatbirdError, hasCode } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'
import { getBytes, putBytes, type PutOptions } from '../files/transfer.js'
import { tampered } from './handshake.js'
import { ended } from './mailbox.js'
import type { Chunks } from './streams.js'

/** The list of this many parts fits into the mailbox. */
const MAX_PARTS = 800
const MIN_PART_BYTES = 1 << 10
/** A small archive is downloaded only once, although it is read twice. */
const CACHE_BYTES = 4 << 20

export type Part = [id: string, size: number]

export interface PartList {
  salt: Uint8Array
  parts: Part[]
}

export const sealList = async (key: Uint8Array, list: PartList) => seal(await importKey(key), 'parts', encode(list))

export async function openList(key: Uint8Array, sealed: Uint8Array): Promise<PartList> {
  try {
    return decode(await unseal(await importKey(key), 'parts', sealed)) as PartList
  } catch (cause) {
    throw tampered('the archive is not from the device that showed the code', cause)
  }
}

/** Uploads bytes, in several parts if the server refuses their size. It returns `earlier` with the new parts. */
export async function uploadParts(
  me: Catbird,
  earlier: Part[],
  bytes: Uint8Array,
  signal?: AbortSignal,
  backup?: Pick<PutOptions, 'backupId' | 'replaces'>,
) {
  const parts = [...earlier]
  try {
    for (let at = 0, limit = bytes.length; at < bytes.length;) {
      if (parts.length >= MAX_PARTS) throw new CatbirdError('UploadTooLarge', 'the history is too large for a transfer')
      const piece = bytes.subarray(at, at + limit)
      try {
        parts.push([await putBytes(me.gateway, piece, { signal, ...backup }), piece.length])
        at += piece.length
      } catch (error) {
        if (!hasCode(error, 'UploadTooLarge') || limit <= MIN_PART_BYTES) throw error
        limit = Math.ceil(limit / 2)
      }
    }
    return parts
  } catch (error) {
    await deleteParts(me, parts.slice(earlier.length))
    throw error
  }
}

/** Returns a function that reads the archive from any offset. */
export function downloader(me: Catbird, parts: Part[], signal?: AbortSignal): (offset: number) => Chunks {
  const cache = new Map<string, Uint8Array>()
  let cached = 0
  async function download([id, size]: Part): Promise<Uint8Array> {
    const bytes = await getBytes(me.gateway, { id, size }, { signal }).catch((error: unknown) => {
      throw hasCode(error, 'UploadNotFound') ? ended() : error
    })
    if (cached + size <= CACHE_BYTES) {
      cache.set(id, bytes)
      cached += size
    }
    return bytes
  }
  return async function* (offset) {
    for (const part of parts) {
      const [id, size] = part
      if (offset < size) yield (cache.get(id) ?? (await download(part))).subarray(offset)
      offset = Math.max(0, offset - size)
    }
  }
}

/** Stops at the first failure, because the server deletes the rest after a day. */
export async function deleteParts(me: Catbird, parts: Part[]): Promise<void> {
  for (const [id] of parts) {
    try {
      await me.gateway.call('deleteUpload', { id })
    } catch (error) {
      if (!hasCode(error, 'UploadNotFound')) return
    }
  }
}
