// A link that starts a chat. The account is in the fragment, which the app's host never receives.
import { CatbirdError } from '../base/errors.js'
import { checkDid } from '../model/input.js'
import { nameInChatLink, parseAccount } from './syntax.js'

/** Returns the link to the app at `appUrl` that offers a chat with an account. Prefer a DID: handles change owners. */
export function chatLink(appUrl: string, account: string): string {
  checkAppUrl(appUrl)
  return new URL(`#/with/${nameOf(account)}`, appUrl).href
}

export function checkAppUrl(appUrl: string): void {
  if (!/^https?:/i.test(appUrl) || !URL.canParse(appUrl))
    throw new CatbirdError('InvalidRequest', 'appUrl must be a URL such as https://chat.example.com')
}

/** Returns the account in a result of chatLink(). Anybody can make a user open a link, so ask before direct(). */
export function accountInLink(link: string): string | undefined {
  try {
    return nameInChatLink(link) ? nameOf(link) : undefined
  } catch {
    return undefined
  }
}

function nameOf(account: string): string {
  const parsed = parseAccount(account)
  return parsed && 'handle' in parsed ? parsed.handle : checkDid(parsed?.did ?? account)
}
