// The dialogs of this folder load on demand, so other folders import only this file.
import { useShell } from '../session/shell.js'
import { PartDialog } from '../ui/Part.js'

export const loadDetails = () => import('./dialogs.js')

export function NewDirect() {
  return (
    <PartDialog load={loadDetails} onClose={useShell().hide}>
      {part => <part.NewDirect />}
    </PartDialog>
  )
}

export function NewGroup() {
  return (
    <PartDialog load={loadDetails} onClose={useShell().hide}>
      {part => <part.NewGroup />}
    </PartDialog>
  )
}
