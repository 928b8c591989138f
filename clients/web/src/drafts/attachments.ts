// The files of a draft. They stay in it, across reloads and in all tabs, until the client has stored their message.
import { Attached } from './attached.js'
import { deleteFiles, putFile, readFiles } from './filestore.js'

/** Carries the key of each draft whose stored files have changed. */
export const FILES_CHANNEL = 'catbird.drafts'
const channel = new BroadcastChannel(FILES_CHANNEL)

let lastTime = 0

/** Ids sort in the order in which the files were attached. */
function nextId(): string {
  lastTime = Math.max(lastTime + 1, Date.now())
  return `${String(lastTime)}-${crypto.randomUUID()}`
}

export class Attachments {
  all: Attached[] = []
  readonly #unsaved = new WeakSet<Attached>()
  readonly loaded: Promise<void>
  #started = 0
  #finished = 0

  constructor(
    private readonly key: string,
    private readonly onChange: () => void,
  ) {
    this.loaded = this.reload(true)
  }

  /** What the next message would contain. */
  get unsent(): Attached[] {
    return this.all.filter(file => !file.isSending)
  }

  /** Whether a reload would bring back exactly these files. */
  get isSaved(): boolean {
    return this.#started === this.#finished && !this.all.some(file => this.#unsaved.has(file))
  }

  /** Takes what is stored in the browser. */
  async reload(isLeftOver = false): Promise<void> {
    const started = this.#started
    const stored = await readFiles(this.key).catch(() => undefined)
    if (!stored) return
    if (started !== this.#started) return this.reload(isLeftOver)
    const files = stored.map(({ id, file, asFile }) => {
      const known =
        this.all.find(other => other.id === id) ?? Object.assign(new Attached(id, file, this.onChange), { isLeftOver })
      return this.#unsaved.has(known) ? known : Object.assign(known, { asFile })
    })
    const unsaved = this.all.filter(file => this.#unsaved.has(file))
    const before = this.unsent
    this.all = [...new Set([...files, ...unsaved])].sort((a, b) => (a.id < b.id ? -1 : 1))
    for (const file of before) if (!this.all.includes(file)) file.cancel()
    this.onChange()
  }

  add(file: File): void {
    this.save(new Attached(nextId(), file, this.onChange))
  }

  /** Adds a file or stores its change. */
  save(file: Attached): void {
    if (!this.all.some(({ id }) => id === file.id)) this.all = [...this.all, file]
    this.#unsaved.add(file)
    void this.#track(putFile(this.key, file).then(() => this.#unsaved.delete(file)))
  }

  remove(files: Attached[]): void {
    if (files.length === 0) return
    this.all = this.all.filter(file => !files.includes(file))
    void this.#track(deleteFiles(this.key, files))
  }

  async inherit(earlier: Attachments): Promise<void> {
    await earlier.loaded
    for (const file of earlier.unsent) this.save(file)
    earlier.remove(earlier.unsent)
  }

  async #track(write: Promise<unknown>): Promise<void> {
    this.#started++
    this.onChange()
    try {
      await write
      channel.postMessage(this.key)
    } catch {
      // Without storage, a file lasts until the page is closed.
    }
    this.#finished++
  }
}
