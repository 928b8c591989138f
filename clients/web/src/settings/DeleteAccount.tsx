import { useState } from 'preact/hooks'
import { Form, VerbatimField } from '../ui/Form.js'
import { useAction } from '../ui/hooks.js'
import { Dialog } from '../ui/index.js'

export function DeleteAccount({ onDelete, onClose }: { onDelete: () => Promise<unknown>; onClose: () => void }) {
  const [word, setWord] = useState('')
  async function submit() {
    if (word.trim().toLowerCase() !== 'delete') throw new Error('Type the word “delete” to continue.')
    await onDelete()
  }
  return (
    <Dialog title="Delete your chat account?" onClose={onClose}>
      <Form action={useAction()} label="Delete for good" danger onSubmit={submit}>
        <p>
          You leave all conversations, and the server deletes your messages, files and devices. This cannot be undone.
        </p>
        <p class="muted">Other members keep what they have received. Your AT Protocol account stays as it is.</p>
        <VerbatimField label="Type “delete” to confirm" value={word} onChange={setWord} />
      </Form>
    </Dialog>
  )
}
