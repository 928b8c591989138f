// The messages that the user has sent, until the client has stored them. Preparing their files can take minutes.

export interface Sent {
  /** Makes the client take it once, whichever tabs post it. */
  id: string
  text: string
  replyTo?: string
  mentions?: string[]
  /** The ids of the draft's files. */
  files: string[]
}

export const SENT = '/sent'

/** For a browser whose storage is disabled or full. */
const unstored = new Map<string, Sent[]>()

export function sentFrom(draft: string): Sent[] {
  try {
    return unstored.get(draft) ?? [...(JSON.parse(localStorage.getItem(draft + SENT) ?? '[]') as Sent[])]
  } catch {
    return []
  }
}

function store(draft: string, all: Sent[]): void {
  try {
    if (all.length > 0) localStorage.setItem(draft + SENT, JSON.stringify(all))
    else localStorage.removeItem(draft + SENT)
    unstored.delete(draft)
  } catch {
    unstored.set(draft, all)
  }
}

export function keepSent(draft: string, sent: Sent): void {
  store(draft, [...sentFrom(draft), sent])
}

/** Returns false if it is gone already, as when another tab has been faster. */
export function dropSent(draft: string, { id }: Sent): boolean {
  const all = sentFrom(draft)
  store(
    draft,
    all.filter(other => other.id !== id),
  )
  return all.some(other => other.id === id)
}
