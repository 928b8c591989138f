import type { Conversation } from '@catbird/client'
import { useLayoutEffect, useState } from 'preact/hooks'
import { useSession } from '../session/session.js'
import { isolate } from '../text/text.js'
import { t } from '../text/translate.js'
import { toast } from '../ui/index.js'
import { draftOf } from './draft.js'

/** Leaves out folders, which look like files until they are read. */
function filesIn({ items }: DataTransfer): File[] {
  return [...items].flatMap(item => {
    const file = item.getAsFile()
    if (!file || !item.webkitGetAsEntry()?.isDirectory) return file ?? []
    toast(t('{name} is a folder. Attach the files in it, or compress it first.', { name: isolate(file.name) }))
    return []
  })
}

/** Attaches the files that are pasted or dropped anywhere in the window to the open conversation. */
export function DropTarget({ chat }: { chat?: Conversation }) {
  const { me } = useSession()
  const [dragging, setDragging] = useState(false)
  useLayoutEffect(() => {
    const field = () =>
      document.querySelector(':modal') ? null : document.querySelector<HTMLElement>('.composer textarea')
    const attach = (data: DataTransfer) => {
      const draft = chat && field() && draftOf(chat, me)
      if (!draft) toast(t('To attach a file, open a conversation in which you can write.'))
      else if (draft.editing) toast(t('Finish the edit before you attach a file.'))
      else draft.attach(filesIn(data))
      field()?.focus()
    }
    const onDrag = (event: DragEvent) => {
      const isOnChooser = event.target instanceof HTMLInputElement && event.target.type === 'file'
      if (!event.dataTransfer?.types.includes('Files') || isOnChooser) return
      event.preventDefault() // The browser would leave the app to show the file.
      setDragging(event.type === 'dragover' && field() !== null)
      if (event.type === 'drop') attach(event.dataTransfer)
    }
    const onPaste = (event: ClipboardEvent) => {
      const data = event.clipboardData
      // Office programs add a picture of the copied text.
      if (data?.files.length && !(data.types.includes('text/html') && data.getData('text/plain'))) {
        event.preventDefault()
        attach(data)
      } else if (!document.activeElement?.matches('input, textarea')) field()?.focus() // The text then goes there.
    }
    const controller = new AbortController()
    const { signal } = controller
    for (const type of ['dragover', 'dragleave', 'drop'] as const) document.addEventListener(type, onDrag, { signal })
    document.addEventListener('paste', onPaste, { signal })
    return () => {
      controller.abort()
    }
  }, [chat, me])
  return dragging ? <div class="drop-target">{t('Drop files to attach them')}</div> : null
}
