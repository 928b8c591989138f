// A club's first week, with the production build and real accounts at two reference PDSes.
import { after } from 'node:test'
import { serveApp } from '../../../typescript/test/pds/app.js'
import { approveOAuth, Network } from '../../../typescript/test/pds/network.js'
import { submit } from '../actions.js'
import { Stage } from './stage.js'
import { theWeek } from './story.js'

const network = await Network.start()
after(() => network.close())
const url = await serveApp(network)
const stage = new Stage()
let accounts = 0

stage.play(
  await theWeek(async (name, kind, displayName) => {
    const { agent, did, handle, password } = await network.createAccount(name, accounts++ % 2 ? 1 : 0)
    const record = { $type: 'app.bsky.actor.profile', displayName }
    if (displayName)
      await agent.call('com.atproto.repo.putRecord', {}, { repo: did, collection: record.$type, rkey: 'self', record })
    return stage.cast(name, kind, {
      handle,
      displayName,
      url,
      async signIn(page) {
        await submit(page, 'Your handle', handle)
        await approveOAuth(page, password)
      },
    })
  }),
)
