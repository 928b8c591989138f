// Runs the bot of the quickstart as it is printed, and logs each answer that it gives.
import { appendFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import * as atproto from '@catbird/client/atproto'
import { Random } from './simulation/random.js'
import { DevServer } from './support/dev.js'
import { examplesIn, runExample } from './support/examples.js'

const [page = '', service = '', did = ''] = process.argv.slice(2)

/** The test has no PDS. */
class AtpAgent {
  did = did
  login = () => Promise.resolve()
  fetchHandler = async () => Response.json({ token: await new DevServer(service).token(did) })
}

/** Like a language model, it takes its time, and never gives the same answer twice. */
async function think(answer: unknown): Promise<string> {
  appendFileSync('log', `${String(answer)}\n`)
  process.send?.('thinking')
  await sleep(new Random(String(answer)).between(0, 200))
  return `${String(answer)} by ${String(process.pid)}`
}

const openWithAgent: typeof atproto.openWithAgent = async (agent, options) => {
  const identity = { verify: () => Promise.resolve(true) }
  const me = await atproto.openWithAgent(agent, { ...options, identity })
  const handleMessages = me.handleMessages.bind(me)
  me.handleMessages = (handler, options) =>
    handleMessages(
      (message, signal) => handler({ ...message, reply: async draft => message.reply(await think(draft)) }, signal),
      options,
    )
  process.send?.('open')
  return me
}

const modules = {
  '@atproto/api': { AtpAgent },
  '@catbird/client/atproto': { openWithAgent },
  './bot.json': { service, serviceDid: 'did:web:chat.example' },
}
process.on('disconnect', () => process.exit())
await runExample(examplesIn(page, 'Run it').join(''), { console: { ...console, log() {} } }, modules)
