import type { Page } from 'playwright-core'

export const list = (page: Page) => page.getByRole('navigation', { name: 'Conversations' })
export const row = (page: Page, text: string | RegExp) => list(page).getByRole('listitem').filter({ hasText: text })
export const heading = (page: Page, name: string) => page.getByRole('heading', { name }).waitFor()
export const problem = (page: Page, text: string | RegExp) =>
  page.getByRole('alert').filter({ hasText: text }).waitFor()

/** Presses a button with the keyboard. */
export const press = (page: Page, name: string | RegExp) =>
  page.getByRole('button', { name, exact: true }).press('Enter')

export async function submit(page: Page, label: string, value: string): Promise<void> {
  await page.getByRole('textbox', { name: label, exact: true }).fill(value)
  await page.keyboard.press('Enter')
}

/** Replaces the chips of a new group, and submits it. */
export async function submitPeople(page: Page, typed: string): Promise<void> {
  while (await page.locator('.chip').count()) await page.locator('.chip button').first().click()
  await submit(page, 'People', typed)
  await page.keyboard.press('Enter')
}

export async function openSettings(page: Page): Promise<void> {
  await page.evaluate(() => (location.hash = '#/settings'))
  await page.getByText('This device', { exact: true }).waitFor()
}

/** Uses the settings, because the list offers notifications only once it has a conversation. */
export async function turnOnNotifications(page: Page): Promise<void> {
  const { hash } = new URL(page.url())
  await openSettings(page)
  await page.getByRole('switch', { name: 'Notify me on this device' }).click()
  await page.evaluate(hash => void (location.hash = hash), hash)
}

export async function signOut(page: Page): Promise<void> {
  await press(page, /^Sign out(:|$)/)
  await press(page, 'Sign out and erase')
}

/** Returns the names of databases, and the entries of web storage and of the OAuth library, that mention an account. */
export function storedFor(page: Page, did: string): Promise<string[]> {
  return page.evaluate(async did => {
    const databases = (await indexedDB.databases()).map(({ name }) => name ?? '')
    const entries = [localStorage, sessionStorage].flatMap(storage => Object.entries(storage).map(String))
    const result = <T>(request: IDBRequest<T>) =>
      new Promise<T>(resolve => {
        request.onsuccess = () => {
          resolve(request.result)
        }
      })
    for (const name of databases.filter(name => name.includes('oauth'))) {
      const database = await result(indexedDB.open(name))
      for (const table of database.objectStoreNames) {
        const store = database.transaction(table).objectStore(table)
        entries.push(JSON.stringify([table, await Promise.all([result(store.getAllKeys()), result(store.getAll())])]))
      }
      database.close()
    }
    return [...databases, ...entries].filter(text => text.includes(did))
  }, did)
}

/** Goes from the sign-in page to the last step of creating an account at the reference PDS. */
export async function signUp(page: Page, name: string): Promise<void> {
  await press(page, 'I am new here')
  await page.locator('input[name=handle], input[type=text]').first().fill(name)
  await page.keyboard.press('Enter')
  await page.locator('input[type=email]').fill(`${name}@mail.test`)
}
