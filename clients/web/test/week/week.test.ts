// tier: long, week
// A club's first week, with the production build and real accounts at two reference PDSes.
import { after } from 'node:test'
import { Network } from '../../../typescript/test/pds/network.js'
import { castOn } from './cast.js'
import { Stage } from './stage.js'
import { theWeek } from './story.js'

const network = await Network.start({ settings: { WEB_PUSH_ALLOW_HOSTS: '127.0.0.1' } })
after(() => network.close())
const stage = new Stage()
stage.play(await theWeek(await castOn(network, stage)))
