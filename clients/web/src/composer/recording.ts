// Records the microphone. Whatever ends a recording, what it has so far is kept.
import { t } from '../text/translate.js'

const MAX_MS = 15 * 60_000
const BITS_PER_SECOND = 32_000
/** No format is recorded by all browsers, but all play these. */
const TYPES = ['audio/webm;codecs=opus', 'audio/mp4;codecs=mp4a.40.2', 'audio/mp4']

function explain(cause: unknown): never {
  const name = cause instanceof Error ? cause.name : ''
  const texts: Partial<Record<string, string>> = {
    NotAllowedError: t(
      'The microphone is blocked. Tap the icon beside the address bar, and allow the microphone for this site. If there is no such icon, allow it in the settings of your browser or device.',
    ),
    NotFoundError: t('No microphone was found.'),
  }
  throw new Error(texts[name] ?? t('The microphone cannot be used. Another app may be using it.'), { cause })
}

/** Records until `signal` aborts or something interrupts. It returns nothing if that was before the first sound. */
export async function record(signal: AbortSignal, onStart: () => void): Promise<File | undefined> {
  const mimeType = 'MediaRecorder' in window && TYPES.find(type => MediaRecorder.isTypeSupported(type))
  if (!mimeType) throw new Error(t('This browser cannot record.'))
  const stream = await navigator.mediaDevices.getUserMedia({ audio: { channelCount: 1 } }).catch(explain)
  const awake = 'wakeLock' in navigator ? navigator.wakeLock.request('screen').catch(() => undefined) : undefined
  try {
    if (signal.aborted || document.hidden) return undefined
    const recorder = new MediaRecorder(stream, { mimeType, audioBitsPerSecond: BITS_PER_SECOND })
    for (const player of document.querySelectorAll<HTMLMediaElement>('audio, video')) player.pause()
    onStart()
    const type = mimeType.replace(/;.*/, '')
    const file = new File(await collect(recorder, signal), type === 'audio/webm' ? 'voice.webm' : 'voice.m4a', { type })
    return file.size > 0 ? file : undefined
  } finally {
    for (const track of stream.getTracks()) track.stop()
    void awake?.then(lock => lock?.release())
  }
}

async function collect(recorder: MediaRecorder, signal: AbortSignal): Promise<Blob[]> {
  const pieces: Blob[] = []
  const listening = new AbortController()
  const stop = () => {
    if (recorder.state !== 'inactive') recorder.stop()
  }
  const stopAt = (target: EventTarget, type: string) => {
    target.addEventListener(type, stop, { signal: listening.signal })
  }
  recorder.ondataavailable = ({ data }) => pieces.push(data)
  recorder.start() // With a time slice, WebKitGTK can lose the last one.
  const limit = setTimeout(stop, MAX_MS)
  stopAt(signal, 'abort')
  stopAt(document, 'visibilitychange')
  // A call mutes the microphone.
  for (const track of recorder.stream.getTracks()) for (const type of ['mute', 'ended']) stopAt(track, type)
  await new Promise(resolve => (recorder.onstop = resolve))
  clearTimeout(limit)
  listening.abort()
  return pieces
}
