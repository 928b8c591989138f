import type { Network } from './network.js'

/** Creates the account echobot.test, and returns the bot.json with which the bot of the quickstart uses it. */
export async function botSettings(network: Network) {
  const { agent, handle } = await network.createAccount('echobot')
  const { data } = await agent.call<{ password: string }>('com.atproto.server.createAppPassword', {}, { name: 'bot' })
  return { ...network.options, pds: network.pdsUrls[0], identifier: handle, password: data.password }
}
