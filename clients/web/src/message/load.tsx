// The dialogs of a message that load on demand.
import type { Conversation, MessageEntry } from '@catbird/client'
import { useShell } from '../session/shell.js'
import { PartDialog } from '../ui/Part.js'

export const loadMessageDialogs = () => import('./dialogs.js')

export function ForwardDialog(props: { from: Conversation; entry: MessageEntry; file?: number }) {
  return (
    <PartDialog load={loadMessageDialogs} onClose={useShell().hide}>
      {part => <part.ForwardDialog {...props} />}
    </PartDialog>
  )
}

export function ReportDialog(props: { chat: Conversation; entry: MessageEntry; onClose: () => void }) {
  return (
    <PartDialog load={loadMessageDialogs} onClose={props.onClose}>
      {part => <part.ReportDialog {...props} />}
    </PartDialog>
  )
}
