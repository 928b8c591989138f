// Scales a video down with the browser's codecs. Its library is large, so import this file only on demand.
import {
  BlobSource,
  BufferTarget,
  Conversion,
  getFirstEncodableAudioCodec,
  getFirstEncodableVideoCodec,
  Input,
  MATROSKA,
  MP4,
  Mp4OutputFormat,
  Output,
  QTFF,
  Quality,
  WEBM,
  type ConversionAudioOptions,
  type ConversionOptions,
  type InputAudioTrack,
  type InputTrack,
} from 'mediabunny'

export { rewriteRecording } from './rewrite.js'

/** In bits per second. Below the minimum, a video is not worth watching. */
const [MIN_BITRATE, MAX_BITRATE, AUDIO_BITRATE] = [200_000, 2_500_000, 128_000]
const MAX_FRAME_RATE = 30
/** The share of the size limit that each attempt aims at. Encoders often exceed the requested bitrate. */
const AIMS = [0.85, 0.6]
/** A video within the size limit is scaled only if its bitrate is this many times the target bitrate. */
const WORTHWHILE = 1.5
const SAMPLED_PACKETS = 200
const STALL_MS = 60_000
const MAX_LOST_SECONDS = 0.5

export interface ShrinkOptions {
  maxBytes: number
  signal: AbortSignal
  /** Receives a number from 0 to 1. */
  onProgress: (done: number) => void
}

let lastTurn: Promise<unknown> = Promise.resolve()

/**
 * Returns a smaller MP4 of at most `maxBytes`, or undefined if the video is small already or too long for that.
 * It throws if the browser lacks a codec. Phones have few encoders, so videos take turns.
 */
export function shrink(file: Blob, options: ShrinkOptions): Promise<Blob | undefined> {
  const turn = lastTurn.then(async () => {
    options.signal.throwIfAborted()
    const input = new Input({ source: new BlobSource(file), formats: [MP4, QTFF, WEBM, MATROSKA] })
    try {
      return await fit(input, file.size, options)
    } finally {
      input.dispose()
    }
  })
  lastTurn = turn.catch(() => undefined)
  return turn
}

async function fit(input: Input, size: number, options: ShrinkOptions): Promise<Blob | undefined> {
  const { maxBytes } = options
  const [track, seconds] = [await input.getPrimaryVideoTrack(), await input.computeDuration()]
  if (!track) return undefined
  const sound = await planSound(await input.getPrimaryAudioTrack())
  if (size <= maxBytes && (8 * size) / seconds <= WORTHWHILE * (MAX_BITRATE + sound.bitrate)) return undefined
  const shape = [await track.getDisplayWidth(), await track.getDisplayHeight()] as const
  const { averagePacketRate } = await track.computePacketStats(SAMPLED_PACKETS)
  const frameRate = averagePacketRate > MAX_FRAME_RATE + 1 ? MAX_FRAME_RATE : undefined
  for (const aim of AIMS) {
    const bitrate = Math.floor(Math.min(MAX_BITRATE, (8 * aim * maxBytes) / seconds - sound.bitrate))
    if (bitrate < MIN_BITRATE) break
    const picture = { ...sizeFor(...shape, bitrate), quality: new Quality({ bitrate }) }
    const codec = await getFirstEncodableVideoCodec(['avc', 'vp9'], picture)
    if (!codec) throw new Error('the browser has no encoder')
    const video = { ...picture, codec, frameRate, fit: 'fill' } as const
    const result = await convert({ input, video, audio: sound.options }, options)
    await checkWhole(input, result)
    if (result.size <= Math.min(maxBytes, size)) return result
    if (size <= maxBytes) break
  }
  return undefined
}

/**
 * Checks that the result is complete. A decoder can drop frames without an error, for example after a cut between the
 * key frames of an open GOP.
 */
async function checkWhole(original: Input, result: Blob): Promise<void> {
  const converted = new Input({ source: new BlobSource(result), formats: [MP4] })
  const secondsOf = async (track: InputTrack | null) =>
    track ? (await track.computeDuration()) - Math.max(0, await track.getFirstTimestamp()) : -Infinity
  try {
    for (const primary of ['getPrimaryVideoTrack', 'getPrimaryAudioTrack'] as const)
      if (
        (await secondsOf(await converted[primary]())) <
        (await secondsOf(await original[primary]())) - MAX_LOST_SECONDS
      )
        throw new Error('the conversion has lost a part of the video')
  } finally {
    converted.dispose()
  }
}

/** Plans the audio track. AAC and Opus are not encoded again: all browsers play them, and many cannot encode AAC. */
async function planSound(
  track: InputAudioTrack | null,
): Promise<{ bitrate: number; options?: ConversionAudioOptions }> {
  if (!track) return { bitrate: 0 }
  if (['aac', 'opus'].includes((await track.getCodec()) ?? ''))
    return { bitrate: (await track.computePacketStats(SAMPLED_PACKETS)).averageBitrate }
  const format = { numberOfChannels: 2, sampleRate: 48_000, quality: new Quality({ bitrate: AUDIO_BITRATE }) }
  const codec = (await getFirstEncodableAudioCodec(['aac', 'opus'], format)) ?? 'aac'
  return { bitrate: AUDIO_BITRATE, options: { ...format, codec } }
}

/** Returns the dimensions for a bitrate. They never exceed the original's, and are even, as encoders require. */
function sizeFor(width: number, height: number, bitrate: number): { width: number; height: number } {
  const shortSide = bitrate >= 1_200_000 ? 720 : bitrate >= 600_000 ? 480 : 360
  const scale = Math.min(1, shortSide / Math.min(width, height))
  const even = (side: number) => 2 * Math.max(1, Math.round((side * scale) / 2))
  return { width: even(width), height: even(height) }
}

async function convert(plan: Omit<ConversionOptions, 'output'>, { signal, onProgress }: ShrinkOptions): Promise<Blob> {
  const target = new BufferTarget()
  const output = new Output({ format: new Mp4OutputFormat({ fastStart: 'in-memory' }), target })
  const conversion = await Conversion.init({ ...plan, output, tracks: 'primary', tags: {}, showWarnings: false })
  // A video must not lose its sound or its picture unnoticed.
  const lost = conversion.discardedTracks.find(({ reason }) => reason !== 'discarded_by_user')
  if (lost) throw new Error(`the browser cannot convert a track: ${lost.reason}`)
  signal.throwIfAborted()
  let timer: number | undefined
  await new Promise<void>((resolve, reject) => {
    const stop = () => {
      reject(new Error('the conversion has stopped'))
      conversion.cancel().catch(console.warn)
    }
    const watch = (done: number) => {
      clearTimeout(timer)
      timer = window.setTimeout(stop, STALL_MS)
      onProgress(done)
    }
    signal.addEventListener('abort', stop)
    conversion.onProgress = watch
    watch(0)
    conversion.execute().then(resolve, reject)
  }).finally(() => {
    conversion.onProgress = undefined
    clearTimeout(timer)
  })
  if (!target.buffer) throw new Error('the conversion has no result')
  return new Blob([target.buffer], { type: 'video/mp4' })
}
