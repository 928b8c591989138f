// The app of `make chat`. The query names the `user` and the `device`, and `plain` omits the panel, the tour and the profiles.
// With `offline`, the browser keeps the app, as it does in production. `maxFileBytes` is as in config.json.
import '../src/main.css'
import type { Catbird } from '@catbird/client'
import { render } from 'preact'
import { DevServer } from '../../typescript/test/support/dev.js'
import { Client } from '../src/Client.js'
import { setFileLimit } from '../src/drafts/filelimit.js'
import { preparePage } from '../src/platform/page.js'
import { registerWorker } from '../src/platform/register.js'
import { Deleted } from '../src/signin/Deleted.js'
import { Screen } from '../src/ui/Screen.js'
import { demoAccount, USERS } from './accounts.js'
import { Panel } from './Panel.js'
import { startTour } from './tour.js'

const query = new URLSearchParams(location.search)
const user = query.get('user')?.trim().toLowerCase() ?? 'alice'
const device = /^[a-z]{1,20}$/.exec(query.get('device') ?? '')?.[0] ?? 'laptop'
const server = new DevServer(location.origin)
const run = await server.cluster().then(
  cluster => cluster.run,
  () => localStorage.getItem('catbird/run') ?? '',
)
localStorage.setItem('catbird/run', run)
setFileLimit(Number(query.get('maxFileBytes') ?? 50 << 20))
registerWorker(query.has('offline') ? 'sw.js?offline' : 'sw.js')

function onOpen(me: Catbird) {
  Object.assign(window, { me }) // for the browser's console and the tests
  if (!query.has('plain')) startTour(me, run).catch(console.warn)
}

if (await preparePage())
  render(
    USERS.includes(user) ? (
      <>
        <Client account={demoAccount(server, run, user, device, query.has('plain'))} onOpen={onOpen} />
        {!query.has('plain') && <Panel server={server} run={run} />}
      </>
    ) : (
      <Deleted>
        <Screen title="Choose a demo account">
          <div class="dialog-actions">
            {USERS.map(name => (
              <a key={name} class="button" href={`?user=${name}`}>
                {name}
              </a>
            ))}
          </div>
        </Screen>
      </Deleted>
    ),
    document.body,
  )
