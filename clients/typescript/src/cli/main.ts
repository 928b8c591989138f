#!/usr/bin/env node
// The command `catbird`. It loads the library only if no other command has opened the device.
import { createReadStream, createWriteStream, existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { InvalidArgumentError, Option, program } from 'commander'
import type { LoginOptions } from './device.js'
import { enterHome, readSettings } from './home.js'
import { Connection } from './connection.js'
import type { Progress } from './operations.js'
import type { ShownMessage, TailStart } from './reading.js'
import { readInput, send } from './send.js'
import { Spool } from './spool.js'
import { indented, oneLine, print, toJson, warn } from './terminal.js'

const ADDRESS = '127.0.0.1:8477'
const CHAT = 'the name or id of a chat, or the handle of an account'
const ACCOUNTS = 'handles or DIDs'

const connection = new Connection()
/** Where the command was started. It then changes to the device's directory. */
const directory = process.cwd()
const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as { version: string }

interface SendOptions {
  file?: string[]
  timeout: number
  reply?: string
  keepMetadata?: boolean
}

function enter(): void {
  enterHome(program.opts<{ home?: string }>().home)
}

function wholeNumber(min: number, max: number) {
  return (text: string) => {
    if (/^\d+$/.test(text.trim()) && Number(text) >= min && Number(text) <= max) return Number(text)
    throw new InvalidArgumentError(`It must be a whole number from ${String(min)} to ${String(max)}.`)
  }
}

// Swedish dates look like ISO 8601.
const timeOf = (at: string) => new Date(at).toLocaleString('sv', { dateStyle: 'short', timeStyle: 'short' })

function lineOf({ at, from, text, files }: ShownMessage): string {
  const parts = [indented(text), ...files.map(({ name }) => `[${oneLine(name) || 'file'}]`)]
  return `${timeOf(at)} ${oneLine(from)}: ${parts.filter(Boolean).join(' ')}`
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
  .description('list the chats, the invitations and the requests that wait')
  .option('--json', 'print a line of JSON for each')
  .action(async ({ json }: { json?: boolean }) => {
    enter()
    const { chats, asked } = await connection.call('chats', [])
    if (chats.length + asked.length === 0) warn('there is no chat yet: run catbird join LINK, or catbird create NAME')
    for (const chat of chats) {
      const state = chat.accepted
        ? `${String(chat.members)} ${chat.members === 1 ? 'member' : 'members'}${chat.requests ? `, ${String(chat.requests)} asking to join` : ''}`
        : `invitation from ${chat.invitedBy ?? 'somebody'}`
      await print(json ? toJson(chat) : oneLine(`${chat.id}  ${chat.name}  (${state})`))
    }
    for (const one of asked)
      await print(json ? toJson(one) : oneLine(`-  ${one.name}  (${one.waitsFor} has yet to let this account in)`))
  })

program
  .command('send')
  .description('post a message, and wait until the server has it')
  .helpOption('--help') // Without this, a text that contains -h would print the help, send nothing, and succeed.
  .showHelpAfterError('Write -- before a text that starts with a dash, or see catbird send --help.')
  .argument('<chat>', CHAT)
  .argument('[text...]', 'the message, in which a final - stands for the input (default: -)')
  .option('-f, --file <path>', 'attach a file (repeatable)', (path, paths?: string[]) => [...(paths ?? []), path])
  .option('--keep-metadata', 'send pictures and videos as they are, with any location in them')
  .option('--reply <id>', 'answer this message')
  .option('--timeout <seconds>', 'give up after this time without progress', wholeNumber(1, 86_400), 60)
  .action(async (chat: string, words: string[], { file = [], timeout, ...options }: SendOptions) => {
    enter()
    using spool = new Spool()
    await send(connection, { chat, ...options, ...(await readInput(spool, words, file, directory)) }, timeout * 1000)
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
      if (position) start.after = position
      if (message) await print(json ? toJson(message) : lineOf(message))
    }
    await connection.call('tail', [chat, start], { timeoutMs: 0, onProgress })
  })

program
  .command('save')
  .description('save a file of a chat')
  .argument('<chat>', CHAT)
  .argument('<file>', 'the name of the newest such file, or MESSAGE_ID/0 for the first file of a message')
  .option('-o, --output <path>', 'write it here, or with - to the output (default: a new file with its name)')
  .action(async (chat: string, file: string, { output }: { output?: string }) => {
    enter()
    using spool = new Spool()
    const path = spool.create()
    const name = (await connection.call('save', [chat, file, path])) || 'file'
    const flags = output ? 'w' : 'wx' // A name that the sender has chosen never replaces a file.
    if (!output && existsSync(resolve(directory, name))) throw new Error(`${name} exists: choose a path with --output`)
    const target = output === '-' ? process.stdout : createWriteStream(resolve(directory, output ?? name), { flags })
    await pipeline(createReadStream(path), target, { end: output !== '-' })
    if (!output) await print(oneLine(name))
  })

program
  .command('serve')
  .description('let programs post and read over HTTP')
  .option('--listen <address>', 'the address and port', ADDRESS)
  .action(async ({ listen }: { listen: string }) => {
    enter()
    exitOnSignals()
    connection.mode = 'lasting'
    await (await import('./serve.js')).serve(connection, listen)
  })

program
  .command('hook')
  .description('print the secret URL at which catbird serve posts to a chat')
  .argument('<chat>', CHAT)
  .option('--read', 'print the URL that reads the chat instead')
  .option('--renew', 'first end all URLs of the chat, for posting and for reading')
  .action(async (chat: string, { read = false, renew }: { read?: boolean; renew?: boolean }) => {
    enter()
    const [ids, { endUrls, hookUrl }] = [await connection.call('find', [chat, read]), await import('./hooks.js')]
    if (renew) endUrls(ids)
    await print(hookUrl(ids, read, ADDRESS))
  })

program
  .command('create')
  .description('create a group, and print its id')
  .argument('<name>', 'of the group')
  .argument('[accounts...]', `the ${ACCOUNTS} of those to invite`)
  .option('--history', 'let new members read earlier messages')
  .action(async (name: string, accounts: string[], { history = false }: { history?: boolean }) => {
    enter()
    await print(await connection.call('create', [name, accounts, history]))
  })

program
  .command('link')
  .description('print a link with which people can ask to join a group')
  .argument('<chat>', CHAT)
  .option('--app <url>', 'the chat app that opens the link (default: the address of the server)')
  .option('--off', 'end the link and its requests')
  .action(async (chat: string, { app, off = false }: { app?: string; off?: boolean }) => {
    enter()
    const link = await connection.call('link', [chat, app ?? readSettings().service, off])
    if (link?.full) warn('the link takes no more requests: let some in, or end it with --off')
    if (link) await print(link.url)
  })

program
  .command('requests')
  .description('list who asks to join a group')
  .argument('<chat>', CHAT)
  .option('--json', 'print a line of JSON for each')
  .action(async (chat: string, { json }: { json?: boolean }) => {
    enter()
    for (const one of await connection.call('requests', [chat]))
      await print(
        json ? toJson(one) : oneLine(`${one.from}  ${timeOf(one.at)}${one.wasMember ? '  (former member)' : ''}`),
      )
  })

function forAccounts(
  name: string,
  description: string,
  run: (chat: string, accounts: string[]) => Promise<void>,
): void {
  program
    .command(name)
    .description(description)
    .argument('<chat>', CHAT)
    .argument('<accounts...>', ACCOUNTS)
    .action(async (chat: string, accounts: string[]) => {
      enter()
      await run(chat, accounts)
    })
}

forAccounts('admit', 'let in those who ask to join', (chat, who) => connection.call('answer', [chat, who, true]))
forAccounts('refuse', 'refuse their requests', (chat, who) => connection.call('answer', [chat, who, false]))
forAccounts('add', 'invite accounts to a group', (chat, who) => connection.call('add', [chat, who]))
forAccounts('remove', 'remove members from a group', (chat, who) => connection.call('remove', [chat, who]))
forAccounts('approve', 'trust members whose addition this device cannot verify', (chat, who) =>
  connection.call('approve', [chat, who]),
)

program
  .command('leave')
  .description('leave a chat, or decline an invitation')
  .argument('<chat>', CHAT)
  .action(async (chat: string) => {
    enter()
    await connection.call('leave', [chat])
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
process.stderr.on('error', () => undefined) // The log may be on a full disk.
try {
  await program.parseAsync()
  await exit(0)
} catch (error) {
  const { code, message, cause } = error as Error & { code?: string }
  const detail = cause instanceof Error && !message.includes(cause.message) ? `: ${cause.message}` : ''
  warn(code === 'StoreLocked' ? 'stop catbird serve and catbird tail first' : message + detail)
  await exit(1)
}
