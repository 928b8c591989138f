// Runs the bot of the guide as it is printed, and logs each question that it thinks about.
import { appendFileSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import * as client from '@catbird/client'
import * as atproto from '@catbird/client/atproto'
import * as node from '@catbird/client/node'
import { Random } from './simulation/random.js'
import { DevServer } from './support/dev.js'

const [guide = '', service = '', did = ''] = process.argv.slice(2)
const agent = { did, fetchHandler: async () => Response.json({ token: await new DevServer(service).token(did) }) }

/** The test has no PDS to look devices up in. */
const openWithAgent: typeof atproto.openWithAgent = async (agent, options) => {
  const identity = { verify: () => Promise.resolve(true) }
  const me = await atproto.openWithAgent(agent, { ...options, identity, serviceDid: 'did:web:chat.example' })
  process.send?.('open')
  return me
}

/** Like a language model, it takes its time, and never gives the same answer twice. */
async function think(text: string): Promise<string> {
  appendFileSync('log', `${text}\n`)
  process.send?.('thinking')
  await sleep(new Random(text).between(0, 200))
  return `${text} by ${String(process.pid)}`
}

const modules = {
  '@catbird/client': client,
  '@catbird/client/atproto': { ...atproto, openWithAgent },
  '@catbird/client/node': node,
}

const [, code = ''] = /^## A bot\n.*?```ts\n(.*?)```/ms.exec(readFileSync(guide, 'utf8')) ?? []
const body = code.replace(/^import (.*) from (.*)$/gm, 'const $1 = modules[$2]')
process.on('disconnect', () => process.exit())
const scope = { modules, agent, service, think }
await new Function(...Object.keys(scope), `return (async () => {${body}})()`)(...Object.values(scope))
