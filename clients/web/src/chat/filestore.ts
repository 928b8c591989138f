// Keeps the files of drafts in IndexedDB. A key is the key of the draft, a slash, and the id of the file.

const NAME = 'catbird.drafts'
const FILES = 'files'

export interface StoredFile {
  id: string
  file: File
  asFile: boolean
}

let connection: Promise<IDBDatabase> | undefined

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

/** Transactions run in the order of the calls. Each is committed at once, so that a frozen tab blocks none. */
async function transact<T>(mode: IDBTransactionMode, request: (files: IDBObjectStore) => T): Promise<T> {
  const tx = (await connect()).transaction(FILES, mode)
  const requests = request(tx.objectStore(FILES))
  tx.commit()
  await new Promise((resolve, reject) => {
    tx.oncomplete = resolve
    tx.onabort = () => {
      reject(tx.error ?? new Error('the transaction was aborted'))
    }
  })
  return requests
}

const startingWith = (prefix: string) => IDBKeyRange.bound(prefix, `${prefix}\uffff`)

export async function readFiles(draft: string): Promise<StoredFile[]> {
  return (await transact('readonly', files => files.getAll(startingWith(`${draft}/`)))).result as StoredFile[]
}

export function putFile(draft: string, { id, file, asFile }: StoredFile): Promise<void> {
  return transact('readwrite', files => {
    files.put({ id, file, asFile } satisfies StoredFile, `${draft}/${id}`)
  })
}

export function deleteFiles(draft: string, deleted: StoredFile[]): Promise<void> {
  return transact('readwrite', files => {
    for (const { id } of deleted) files.delete(`${draft}/${id}`)
  })
}

export async function deleteFilesUnder(prefix: string): Promise<void> {
  await transact('readwrite', files => files.delete(startingWith(prefix)))
}

/** Returns the key of the draft for each file. */
export async function draftsWithFiles(prefix: string): Promise<string[]> {
  const keys = (await transact('readonly', files => files.getAllKeys(startingWith(prefix)))).result as string[]
  return keys.map(key => key.slice(0, key.lastIndexOf('/')))
}
