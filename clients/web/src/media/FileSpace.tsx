import type { Catbird, Conversation, FileUsage } from '@catbird/client'
import { useEffect } from 'preact/hooks'
import { useSession } from '../session/session.js'
import { formatSize } from '../text/format.js'
import { t } from '../text/translate.js'
import { useAction, useLoaded } from '../ui/hooks.js'
import { confirm, toast } from '../ui/index.js'
import { useRetention } from './retention.js'

/** Files also arrive in the background, which no event reports. */
const REFRESH_MS = 5000

const describeUsage = ({ files, bytes }: FileUsage) =>
  t('{count, plural, one {# file} other {# files}}, {size} on this device', { count: files, size: formatSize(bytes) })

/** The space that the files of a device or a conversation take, and a button that frees it. */
export function FileSpace({ of }: { of: Catbird | Conversation }) {
  const { value, error, reload } = useLoaded(() => of.fileUsage(), [of])
  const { busy, run } = useAction(toast)
  const retention = useRetention()
  useEffect(() => {
    const timer = setTimeout(reload, REFRESH_MS)
    return () => {
      clearTimeout(timer)
    }
  }, [value])
  const free = async () => {
    const warning = t('The messages stay. A file can be downloaded again only while the server has it.')
    const text = retention ? `${warning} ${retention}` : warning
    if (!(await confirm({ title: t('Remove the photos and files from this device?'), text, action: t('Remove') })))
      return
    await of.freeFiles()
    reload()
  }
  return (
    <>
      <div>
        <strong>{t('Photos and files')}</strong>
        <small>{error ?? (value ? describeUsage(value) : t('Counting…'))}</small>
      </div>
      <button
        aria-disabled={busy}
        disabled={!value?.files}
        onClick={() => {
          run(free)
        }}
      >
        {t('Free space')}
      </button>
    </>
  )
}

/** An item that says how long the server keeps messages and files. */
export function ServerSpace() {
  const retention = useRetention()
  if (!retention) return null
  return (
    <li>
      <div>
        <strong>{t('On the server')}</strong>
        <small>{retention}</small>
      </div>
    </li>
  )
}

/** The choice whether an archive includes files. */
export function IncludeFiles({ checked, onChange }: { checked: boolean; onChange: (checked: boolean) => void }) {
  const { me } = useSession()
  const { value } = useLoaded(() => me.fileUsage(), [me])
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={checked}
        onChange={({ currentTarget }) => {
          onChange(currentTarget.checked)
        }}
      />
      {t('Include photos and files')}
      {value && ` (${formatSize(value.bytes)})`}
    </label>
  )
}
