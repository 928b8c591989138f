#!/usr/bin/env node
// The command `catbird`. It loads the library only if no other command has opened the device.
import { readFileSync } from 'node:fs'
import { InvalidArgumentError, Option, program } from 'commander'
import type { LoginOptions } from './device.js'
import { enterHome } from './home.js'
import { Connection } from './connection.js'
import type { Progress, ShownMessage, TailStart } from './operations.js'
import { readInput, send } from './send.js'
import { indented, oneLine, print, toJson, warn } from './terminal.js'

const ADDRESS = '127.0.0.1:8477'
const CHAT = 'the name or id of a chat, or the handle of an account'

const connection = new Connection()
const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as { version: string }

function enter(): void {
  enterHome(program.opts<{ home?: string }>().home)
}

function wholeNumber(min: number, max: number) {
  return (text: string) => {
    if (/^\d+$/.test(text.trim()) && Number(text) >= min && Number(text) <= max) return Number(text)
    throw new InvalidArgumentError(`It must be a whole number from ${String(min)} to ${String(max)}.`)
  }
}

function lineOf({ at, from, text, files }: ShownMessage): string {
  // Swedish dates look like ISO 8601.
  const time = new Date(at).toLocaleString('sv', { dateStyle: 'short', timeStyle: 'short' })
  const parts = [indented(text), ...files.map(({ name }) => `[${oneLine(name) || 'file'}]`)]
  return `${time} ${oneLine(from)}: ${parts.filter(Boolean).join(' ')}`
}

async function exit(code: number): Promise<never> {
  await connection.close()
  await new Promise(resolve => process.stdout.write('', resolve))
  process.exit(code)
}

/** For commands that run until they are stopped. */
function exitOnSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void exit(0))
}

program
  .name('catbird')
  .description('Post and read end-to-end encrypted messages from a shell or a webhook.')
  .version(version, '--version')
  .addOption(new Option('--home <directory>', 'of the device (default: ~/.local/share/catbird)').env('CATBIRD_HOME'))
  .configureHelp({ showGlobalOptions: true })

program
  .command('login')
  .description('sign in with an app password, from a prompt, a file or CATBIRD_PASSWORD')
  .argument('<account>', 'a handle or a DID')
  .requiredOption('--service <url>', 'the Catbird server')
  .option('--service-did <did>', 'its DID, if it publishes none')
  .option('--password-file <file>', 'read the password from this file, or with - from the input')
  .option('--pds <url>', 'look up handles at this PDS instead of in DNS')
  .option('--plc <url>', 'the PLC directory of a private network')
  .option('--allow-private', 'contact PDSes at private addresses and on localhost')
  .action(async (account: string, options: LoginOptions & { passwordFile?: string }) => {
    const password = (await import('./password.js')).passwordFrom(options.passwordFile)
    enter()
    await (await import('./device.js')).logIn(account, options, password)
    await connection.call('chats', []) // This checks that the device works without the password.
    await print(
      `Signed in as ${oneLine(account.trim())}. Next, run catbird join LINK, or let somebody add this account.`,
    )
  })

program
  .command('join')
  .description('ask to join a group, or accept an invitation')
  .argument('<link>', 'an invitation link, or the id of an invitation')
  .action(async (typed: string) => {
    enter()
    const { name, waitsFor } = await connection.call('join', [typed])
    const chat = name ? `"${name}"` : 'the chat'
    await print(
      oneLine(waitsFor ? `Asked to join ${chat}. ${waitsFor} must now let this account in.` : `Joined ${chat}.`),
    )
  })

program
  .command('chats')
  .description('list the chats and invitations')
  .option('--json', 'print a line of JSON for each')
  .action(async ({ json }: { json?: boolean }) => {
    enter()
    const chats = await connection.call('chats', [])
    if (chats.length === 0) warn('there is no chat yet. After catbird join LINK, a member must let this account in')
    for (const chat of chats) {
      const state = chat.accepted
        ? `${String(chat.members)} members`
        : `invitation from ${chat.invitedBy ?? 'somebody'}`
      await print(json ? toJson(chat) : oneLine(`${chat.id}  ${chat.name}  (${state})`))
    }
  })

program
  .command('send')
  .description('post a message, and wait until the server has it')
  .helpOption('--help') // Without this, a text that contains -h would print the help, send nothing, and succeed.
  .showHelpAfterError('Write -- before a text that starts with a dash, or see catbird send --help.')
  .argument('<chat>', CHAT)
  .argument('[text...]', 'the message, in which a final - stands for the input (default: -)')
  .option('-f, --file <path>', 'attach a file (repeatable)', (path, paths?: string[]) => [...(paths ?? []), path])
  .option('--timeout <seconds>', 'give up after this time without progress', wholeNumber(1, 86_400), 60)
  .action(async (chat: string, words: string[], { file = [], timeout }: { file?: string[]; timeout: number }) => {
    const input = await readInput(words, file)
    enter()
    await send(connection, chat, input, timeout * 1000)
  })

program
  .command('tail')
  .description('print the last messages of a chat, and then the new ones')
  .argument('<chat>', CHAT)
  .option('-n, --last <count>', 'how many earlier messages to print', wholeNumber(0, 1000), 10)
  .option('--json', 'print a line of JSON for each')
  .action(async (chat: string, { last, json }: { last: number; json?: boolean }) => {
    enter()
    exitOnSignals()
    connection.mode = 'apart'
    const start: TailStart = { last }
    async function onProgress({ position, message }: Progress) {
      if (position) start.position = position
      if (message) await print(json ? toJson(message) : lineOf(message))
    }
    await connection.call('tail', [chat, start], { timeoutMs: 0, onProgress })
  })

program
  .command('serve')
  .description('turn webhooks into messages')
  .option('--listen <address>', 'the address and port', ADDRESS)
  .action(async ({ listen }: { listen: string }) => {
    enter()
    exitOnSignals()
    connection.mode = 'lasting'
    await connection.call('check', [])
    const address = await (await import('./serve.js')).serve(connection, listen)
    await print(`Listening on http://${address}. Run catbird hook CHAT for the secret URL of a chat.`)
    await connection.call('hold', [], { timeoutMs: 0 })
  })

program
  .command('hook')
  .description('print the secret URL at which catbird serve posts to a chat')
  .argument('<chat>', CHAT)
  .option('--renew', 'replace the URL')
  .action(async (chat: string, { renew = false }: { renew?: boolean }) => {
    enter()
    const ids = await connection.call('find', [chat])
    await print((await import('./hooks.js')).hookUrl(ids, renew, ADDRESS))
  })

program
  .command('approve')
  .description('trust members whose addition this device cannot verify')
  .argument('<chat>', CHAT)
  .argument('<accounts...>', 'the members')
  .action(async (chat: string, accounts: string[]) => {
    enter()
    await connection.call('approve', [chat, accounts])
  })

program
  .command('logout')
  .description('remove this device, and erase its keys, messages and URLs')
  .option('--force', 'also if messages were not sent, or the server does not respond')
  .action(async ({ force = false }: { force?: boolean }) => {
    enter()
    await (await import('./device.js')).logOut(force)
  })

// Writing fails once the program that reads the output, such as head, has exited.
process.stdout.on('error', () => void exit(0))
try {
  await program.parseAsync()
  await exit(0)
} catch (error) {
  const { code, message, cause } = error as Error & { code?: string }
  const detail = cause instanceof Error && !message.includes(cause.message) ? `: ${cause.message}` : ''
  warn(code === 'StoreLocked' ? 'stop catbird serve and catbird tail first' : message + detail)
  await exit(1)
}
