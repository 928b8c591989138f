import './demo.css'
import { useEffect, useState } from 'preact/hooks'
import type { DevServer } from '../../typescript/test/support/dev.js'
import { routeOf } from '../src/platform/route.js'
import { Problem } from '../src/ui/Form.js'
import { useAction, useLoaded, useRoute } from '../src/ui/hooks.js'

const REFRESH_MS = 500
const WINDOWS = [
  ['Bob', 'user=bob'],
  ['Bob’s phone', 'user=bob&device=phone'],
  ['Alice', 'user=alice'],
  ['Alice’s phone', 'user=alice&device=phone'],
  ['Carol', 'user=carol'],
] as const

/** The links to the other accounts, and the nodes of the cluster. */
export function Panel({ server, run }: { server: DevServer; run: string }) {
  const route = useRoute()
  const convoId = route.startsWith(routeOf('')) ? route.slice(routeOf('').length) : ''
  const { value, error, reload } = useLoaded(() => server.cluster(convoId), [convoId])
  useEffect(() => {
    const timer = setTimeout(reload, REFRESH_MS)
    if (value && value.run !== run) location.replace(location.pathname + location.search) // The database is new.
    return () => {
      clearTimeout(timer)
    }
  })
  return (
    <aside class="demo-panel" aria-label="Demo">
      <h2>Open another window</h2>
      <div class="demo-windows">
        {WINDOWS.map(([name, query]) => (
          <a key={name} class="button" href={`?${query}`} target="_blank">
            {name}
          </a>
        ))}
      </div>
      <h2>Cluster</h2>
      <small>Kill the node that owns this conversation, and keep chatting.</small>
      <Problem text={error && 'The demo is not running. Start it with make chat.'} />
      {value?.nodes.map(node => (
        <Node key={node.name} server={server} {...node} />
      ))}
      <small class="demo-footer">This demo needs no account, so it trusts keys on first use.</small>
    </aside>
  )
}

function Node({ server, name, running, owner }: { server: DevServer; name: string; running: boolean; owner: boolean }) {
  const { busy, error, run } = useAction()
  const [pending, setPending] = useState('')
  const state = running ? (owner ? 'Owner' : 'Running') : 'Down'
  const button = (label: string, enabled: boolean) => {
    const onClick = () => {
      if (!enabled || busy) return
      setPending(running ? 'Stopping…' : 'Starting…')
      run(() => server.control(name, label.toLowerCase()))
    }
    // Unlike `disabled`, this keeps the keyboard focus on the button.
    return (
      <button aria-disabled={!enabled} onClick={onClick}>
        {label}
      </button>
    )
  }
  return (
    <div class="demo-node" role="group" aria-label={name} data-state={state}>
      <p>
        <strong>{name}</strong>
        <small>{busy ? pending : state}</small>
      </p>
      <p>
        {button('Stop', running)}
        {button('Kill', running)}
        {button('Start', !running)}
      </p>
      <Problem text={error} />
    </div>
  )
}
