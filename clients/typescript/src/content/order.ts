const AFTER_ALL_IDS = 'g'

/** When the server has received an edit or a reaction. */
export interface Logged {
  seq: number
  at: string
  /** Set if the sender has stated its order. The id breaks ties. */
  signed?: { order: number; id: string }
}

export const byArrival = (a: Logged, b: Logged) => Date.parse(a.at) - Date.parse(b.at) || a.seq - b.seq

/**
 * Sorts one account's edits or votes by the order that it has signed. One without an order, from a client that states
 * none, follows those that the server received before it.
 */
export function inOrder<Entry extends Logged>(entries: Entry[]): Entry[] {
  let highest = 0
  const ranked = [...entries].sort(byArrival).map(entry => {
    highest = Math.max(highest, entry.signed?.order ?? 0)
    return { entry, order: highest, id: AFTER_ALL_IDS, ...entry.signed }
  })
  return ranked.sort((a, b) => a.order - b.order || Number(a.id > b.id) - Number(a.id < b.id)).map(one => one.entry)
}
