import type { Appearance, Picture } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { useObjectUrl } from '../ui/hooks.js'

/** In CSS pixels. The sender states the dimensions, and may lie. */
const [MIN_WIDTH, MAX_WIDTH, MIN_HEIGHT, MAX_HEIGHT] = [64, 320, 48, 360]
const UNKNOWN = { width: 400, height: 300 }

/** Keeps the room for a picture or a video, so that nothing moves when it arrives. */
export function Frame(props: { of: Appearance; minWidth?: number; minHeight?: number; children: ComponentChildren }) {
  const { width = UNKNOWN.width, height = UNKNOWN.height } = props.of
  const scale = Math.min(1, MAX_WIDTH / width, MAX_HEIGHT / height)
  const wide = Math.max(props.minWidth ?? MIN_WIDTH, width * scale)
  const high = Math.max(props.minHeight ?? MIN_HEIGHT, height * scale)
  return (
    <div class="frame" style={{ '--width': `${String(wide)}px`, '--ratio': String(wide / high) }}>
      {props.children}
    </div>
  )
}

/** Each change of an entry makes a new copy of its preview, which must not load it again. */
export function usePreviewUrl(preview: Picture | undefined): string | undefined {
  const toBlob = () => preview && new Blob([new Uint8Array(preview.data)], { type: preview.type })
  return useObjectUrl(useMemo(toBlob, [preview?.data.length]))
}
