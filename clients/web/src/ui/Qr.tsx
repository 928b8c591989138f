// This file is downloaded when it is first needed, so nothing may import it statically.
import { encode } from 'uqr'
import { t } from '../text/translate.js'

/** A QR code. It stays black on white in the dark theme too, because some cameras read nothing else. */
export function Qr({ text }: { text: string }) {
  const { data, size } = encode(text, { border: 4 })
  const squares = data.flatMap((row, y) => row.flatMap((dark, x) => (dark ? `M${String(x)} ${String(y)}h1v1h-1z` : [])))
  return (
    <svg class="qr" role="img" aria-label={t('QR code of the link')} viewBox={`0 0 ${String(size)} ${String(size)}`}>
      <path d={squares.join('')} />
    </svg>
  )
}
