import { PartDialog } from '../ui/Part.js'

const loadPicker = () => import('./EmojiPicker.js')

/** The picker, which loads on demand like its emoji. */
export function EmojiDialog(props: { onPick: (emoji: string) => void; onClose: () => void }) {
  return (
    <PartDialog load={loadPicker} onClose={props.onClose}>
      {({ EmojiPicker }) => <EmojiPicker {...props} />}
    </PartDialog>
  )
}
