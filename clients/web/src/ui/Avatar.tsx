import type { Picture } from '@catbird/client'
import { useEffect, useState } from 'preact/hooks'

export const HUES = [25, 255, 145, 335, 75, 200, 295]

export function hueOf(name: string): number {
  let hash = 0
  for (let i = 0; i < name.length; i++) hash = (hash * 31 + name.charCodeAt(i)) % 65_521
  return HUES[hash % HUES.length] ?? 0
}

/** A picture, or else the first letter of the name. The CSS variable --size sets its size. */
export function Avatar({ name, picture, hue = hueOf(name) }: { name: string; picture?: Picture; hue?: number }) {
  const [url, setUrl] = useState<string>()
  useEffect(() => {
    const created = picture && URL.createObjectURL(new Blob([picture.data.slice()], { type: picture.type }))
    setUrl(created)
    return () => {
      if (created) URL.revokeObjectURL(created)
    }
  }, [picture?.data])
  return (
    <span class="avatar" style={{ '--hue': String(hue) }} aria-hidden="true">
      {url ? <img src={url} alt="" /> : (/[\p{L}\p{N}]/u.exec(name)?.[0].toUpperCase() ?? '#')}
    </span>
  )
}
