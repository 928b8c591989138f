// Runs the bot of the guide as it is printed, and logs the id of each message that it gets.
import { appendFileSync, readFileSync } from 'node:fs'
import * as client from '@catbird/client'
import * as atproto from '@catbird/client/atproto'
import * as node from '@catbird/client/node'
import { DevServer } from './support/dev.js'
import { testDriver } from './support/sqlite.js'

const [guide = '', service = '', did = ''] = process.argv.slice(2)
const agent = { did, fetchHandler: async () => Response.json({ token: await new DevServer(service).token(did) }) }

/** The test has no PDS to look devices up in. */
const openWithAgent: typeof atproto.openWithAgent = async (agent, options) => {
  const identity = { verify: () => Promise.resolve(true) }
  const me = await atproto.openWithAgent(agent, { ...options, identity, serviceDid: 'did:web:chat.example' })
  const messages = me.messages.bind(me)
  me.messages = async function* (options) {
    for await (const message of messages(options)) {
      appendFileSync('log', `${message.id}\n`)
      yield message
    }
  }
  process.send?.('open')
  return me
}
const modules = {
  '@catbird/client': client,
  '@catbird/client/atproto': { ...atproto, openWithAgent },
  '@catbird/client/node': { ...node, nodeSqlite: () => testDriver },
}

const [, code = ''] = /^## A bot\n.*?```ts\n(.*?)```/ms.exec(readFileSync(guide, 'utf8')) ?? []
if (code.trim().split('\n').length > 10) throw new Error('the bot has more than ten lines')
const body = code.replace(/^import (.*) from (.*)$/gm, 'const $1 = modules[$2]')
process.on('disconnect', () => process.exit())
await new Function('modules', 'agent', 'service', `return (async () => {${body}})()`)(modules, agent, service)
