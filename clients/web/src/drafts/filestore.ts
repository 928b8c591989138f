// Keeps the files of drafts in IndexedDB. A key is the key of the draft, a slash, and the id of the file.

const NAME = 'catbird.drafts'
const FILES = 'files'
/** The largest file that is read into memory to be stored. */
const MAX_COPIED_BYTES = 32 << 20

export interface StoredFile {
  id: string
  file: File
  asFile: boolean
}

/** A private window of WebKit cannot store a File, but it can store its bytes. */
type Row = Omit<StoredFile, 'file'> & { file: File | { name: string; type: string; bytes: ArrayBuffer } }
type Requests<T> = (files: IDBObjectStore) => IDBRequest<T>[]

let connection: Promise<IDBDatabase> | undefined
let last: Promise<unknown> = Promise.resolve()

function connect(): Promise<IDBDatabase> {
  return (connection ??= new Promise((resolve, reject) => {
    const request = indexedDB.open(NAME, 1)
    request.onupgradeneeded = () => request.result.createObjectStore(FILES)
    request.onerror = () => {
      connection = undefined
      reject(request.error ?? new Error('the database cannot be opened'))
    }
    request.onsuccess = () => {
      const db = request.result
      db.onclose = db.onversionchange = () => {
        connection = undefined
        db.close()
      }
      resolve(db)
    }
  }))
}

function resultOf<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = request.onerror = () => {
      if (request.error) reject(request.error)
      else resolve(request.result)
    }
  })
}

/** Commits at once, so that a frozen tab blocks no other one. */
async function attempt<T>(mode: IDBTransactionMode, request: Requests<T>): Promise<T[]> {
  const tx = (await connect()).transaction(FILES, mode)
  const results = Promise.all(request(tx.objectStore(FILES)).map(resultOf))
  tx.commit()
  const completed = new Promise((resolve, reject) => {
    tx.oncomplete = resolve
    tx.onabort = () => {
      reject(tx.error ?? new Error('the transaction was aborted'))
    }
  })
  // A committed transaction can complete although a request has failed, or before it has its result.
  return (await Promise.all([results, completed]))[0]
}

/** Runs the transactions in the order of the calls. `second` is tried if `first` fails, as when iOS interrupts it. */
function transact<T>(
  mode: IDBTransactionMode,
  first: Requests<T>,
  second = (): Promise<Requests<T>> => Promise.resolve(first),
): Promise<T[]> {
  const result = last.then(() => attempt(mode, first).catch(async () => attempt(mode, await second())))
  last = result.catch(() => undefined)
  return result
}

const startingWith = (prefix: string) => IDBKeyRange.bound(prefix, `${prefix}\uffff`)

export async function readFiles(draft: string): Promise<StoredFile[]> {
  const [rows = []] = await transact('readonly', files => [
    files.getAll(startingWith(`${draft}/`)) as IDBRequest<Row[]>,
  ])
  return rows.map(({ file, ...rest }) => ({
    ...rest,
    file: file instanceof File ? file : new File([file.bytes], file.name, { type: file.type }),
  }))
}

export async function putFile(draft: string, { id, file, asFile }: StoredFile): Promise<void> {
  const put = (file: Row['file']) => (files: IDBObjectStore) => [
    files.put({ id, file, asFile } satisfies Row, `${draft}/${id}`),
  ]
  const { name, type, size } = file
  await transact('readwrite', put(file), async () =>
    put(size > MAX_COPIED_BYTES ? file : { name, type, bytes: await file.arrayBuffer() }),
  )
}

export async function deleteFiles(draft: string, deleted: StoredFile[]): Promise<void> {
  await transact('readwrite', files => deleted.map(({ id }) => files.delete(`${draft}/${id}`)))
}

export async function deleteFilesUnder(prefix: string): Promise<void> {
  await transact('readwrite', files => [files.delete(startingWith(prefix))])
}

/** Returns the key of the draft for each file. */
export async function draftsWithFiles(prefix: string): Promise<string[]> {
  const [keys = []] = await transact('readonly', files => [files.getAllKeys(startingWith(prefix))])
  return (keys as string[]).map(key => key.slice(0, key.lastIndexOf('/')))
}
