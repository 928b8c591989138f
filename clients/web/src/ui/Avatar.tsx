import type { Picture } from '@catbird/client'
import { useEffect, useState } from 'preact/hooks'

const COLORS = 6

function colorOf(name: string): number {
  let hash = 0
  for (let i = 0; i < name.length; i++) hash = (hash * 31 + name.charCodeAt(i)) % 65_521
  return hash % COLORS
}

/** A picture, or else the first letter of the name. The CSS variable --size sets its size. */
export function Avatar({ name, picture }: { name: string; picture?: Picture }) {
  const [url, setUrl] = useState<string>()
  useEffect(() => {
    const created = picture && URL.createObjectURL(new Blob([picture.data.slice()], { type: picture.type }))
    setUrl(created)
    return () => {
      if (created) URL.revokeObjectURL(created)
    }
  }, [picture?.data])
  return (
    <span class="avatar" data-color={colorOf(name)} aria-hidden="true">
      {url ? <img src={url} alt="" /> : (/[\p{L}\p{N}]/u.exec(name)?.[0].toUpperCase() ?? '#')}
    </span>
  )
}
