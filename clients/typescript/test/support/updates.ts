// getUpdates answers what getConvos, getMessages and the queries of getDeviceState answer. These functions let a test
// hold or change such an answer, in whichever request it comes.

const methodOf = (url: unknown) => new URL(String(url)).pathname.split('.').at(-1)

/** Reports whether the method lists conversations. */
export const isListing = (method?: string) => method === 'getConvos' || method === 'getUpdates'

interface Updates {
  logs: { convoId: string; page: object }[]
  deviceState?: Record<string, object | undefined>
}

/** A function that changes the output of a method in place. */
export type Edit = (output: never, query: URLSearchParams) => unknown
export type Edits = Record<string, Edit | undefined>

/** Applies the edits to the body of a response, and to the outputs that it contains. */
export function applyEdits(edits: Edits, url: unknown, body: object): void {
  const [method = '', query] = [methodOf(url), new URL(String(url)).searchParams]
  edits[method]?.(body as never, query)
  if (method !== 'getUpdates') return
  const { logs, deviceState = {} } = body as Updates
  edits.getConvos?.(body as never, query)
  for (const { convoId, page } of logs) edits.getMessages?.(page as never, new URLSearchParams({ convoId }))
  for (const [name, output] of Object.entries(deviceState)) if (output) edits[name]?.(output as never, query)
}

/** Makes getUpdates return the unchanged conversations too, so that a test can change their entries. */
export function listingAll(url: unknown, init?: RequestInit): RequestInit | undefined {
  if (methodOf(url) !== 'getUpdates') return init
  const withoutTags = (name: string, value: unknown) => (name === 'membersTag' ? undefined : value)
  return { ...init, body: JSON.stringify(JSON.parse(init?.body as string), withoutTags) }
}

/** Returns a fetch that changes the outputs of an honest server. */
export const editing =
  (edits: Edits, inner = fetch): typeof fetch =>
  async (url, init) => {
    const response = await inner(url, edits.getConvos ? listingAll(url, init) : init)
    const method = methodOf(url) ?? ''
    if (!response.ok || (method !== 'getUpdates' && !edits[method])) return response
    const body = (await response.json()) as object
    applyEdits(edits, url, body)
    return Response.json(body)
  }

/** Leaves the entries out of getUpdates, as for an unusual conversation, so that the device calls getMessages. */
export const withoutLogs = editing({ getUpdates: (output: Updates) => (output.logs = []) })

/** Leaves the device's state out of getUpdates, so that a test sees when the device makes each of its queries. */
export const withoutBundle = editing({ getUpdates: (output: Updates) => delete output.deviceState })
