import { Catbird } from '@catbird/client'
import { render } from 'preact'
import { DevServer } from '../../typescript/test/support/dev.js'
import { App } from '../src/App.js'
import { demoOptions } from './accounts.js'

const query = new URLSearchParams(location.search)
const server = new DevServer(location.origin)
const { run } = await server.cluster()
const me = await Catbird.open(demoOptions(server, run, query.get('user') ?? 'alice', query.get('device') ?? 'laptop'))
Object.assign(window, { me })
render(<App me={me} />, document.body)
