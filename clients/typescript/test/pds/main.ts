// make pds: runs the network with a few accounts and the chat app, until Ctrl-C.
import { mkdtempSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { serveApp } from './app.js'
import { botSettings } from './bot.js'
import { Network } from './network.js'

process.once('SIGINT', () => process.exit()) // The network cleans up on exit.

console.log('Starting a PLC directory, two PDSes and Catbird.')
const network = await Network.start({ didMethod: 'plc' })
const appUrl = await serveApp(network)
const [alice, bob] = await Promise.all([network.createAccount('alice', 0), network.createAccount('bob', 1)])
const ci = await network.createAccount('builds', 1)

// This script runs the command with a device of its own, so that the user's real device stays untouched.
const command = join(mkdtempSync(join(network.directory, 'command-')), 'catbird')
const words = [process.execPath, resolve('dist/cli.js'), `--home=${command}-home`]
const quoted = words.map(word => `'${word.replaceAll("'", "'\\''")}'`).join(' ')
writeFileSync(command, `#!/bin/sh\nexec ${quoted} "$@"\n`, { mode: 0o700 })
const service = `--service ${network.service} --service-did ${network.serviceDid}`
const lookups = `--pds ${network.handleResolver} --plc ${network.plcUrl} --allow-private`

console.log(`
Chat app: ${appUrl}

  ${alice.handle}  password ${alice.password}  PDS ${network.pdsUrls[0]}
  ${bob.handle}    password ${bob.password}  PDS ${network.pdsUrls[1]}

For the bot of the quickstart, save this as bot.json:

  ${JSON.stringify(await botSettings(network))}

Sign in as Alice, and in a private window as Bob. Then start a chat with ${bob.handle}.

Once Alice has signed in, the command can write to her:

  CATBIRD_PASSWORD=${ci.password} ${command} login ${ci.handle} ${service} ${lookups}
  ${command} send @${alice.handle} 'Hello from a shell.'

In your own app:

  const agent = new AtpAgent({ service: '${network.pdsUrls[0]}' })
  await agent.login({ identifier: '${alice.handle}', password: '${alice.password}' })
  const me = await openWithAgent(agent, {
    service: '${network.service}',
    serviceDid: '${network.serviceDid}',
    plcDirectory: '${network.plcUrl}',
    handleResolver: '${network.handleResolver}',
    allowLocalhost: true,
    store: memoryStore(),
  })

Ctrl-C stops everything and deletes the data.`)

throw await network.failure
