import { PartDialog } from '../ui/Part.js'

const loadPicker = () => import('./EmojiPicker.js')

/** The emoji picker. Its code and its list of emoji load on demand. */
export function EmojiDialog(props: { onPick: (emoji: string) => void; onClose: () => void }) {
  return (
    <PartDialog load={loadPicker} onClose={props.onClose}>
      {({ EmojiPicker }) => <EmojiPicker {...props} />}
    </PartDialog>
  )
}
