import type { Retention } from '@catbird/client'
import { useSession } from '../session/session.js'
import { formatRetention } from '../text/format.js'
import { t } from '../text/translate.js'
import { useLoaded } from '../ui/hooks.js'

function describe({ seconds, minSeconds }: Retention): string {
  if (seconds === 0) return t('The server keeps encrypted messages and files without a time limit.')
  const time = formatRetention(seconds)
  if (minSeconds === seconds) return t('The server keeps encrypted messages and files for {time}.', { time })
  return t(
    'The server keeps encrypted messages and files for {time}. If space runs out, it keeps them for at least {shortest}.',
    {
      time,
      shortest: formatRetention(minSeconds),
    },
  )
}

/** Says how long the server keeps messages and files, once it has answered. */
export function useRetention(): string | undefined {
  const { me } = useSession()
  const { value } = useLoaded(() => me.retention(), [me])
  return value && describe(value)
}
