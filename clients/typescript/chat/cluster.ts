import type { DevServer } from './dev.js'
import { find, fromTemplate, notice, showError } from './dom.js'

const REFRESH_MS = 500

/** Keeps the panel of nodes up to date. */
export async function showCluster(server: DevServer, run: string, convoId: () => string | undefined): Promise<void> {
  try {
    const cluster = await server.cluster(convoId())
    if (cluster.run !== run) return location.reload() // The demo was restarted with an empty database.
    for (const { name, running, owner } of cluster.nodes) {
      const card = document.getElementById(name) ?? addCard(server, name)
      card.dataset.state = running ? (owner ? 'Owner' : 'Running') : 'Down'
      if (!card.ariaBusy) find('span', card).textContent = card.dataset.state
      // Unlike `disabled`, this keeps the keyboard focus on the button.
      for (const button of card.querySelectorAll('button'))
        button.ariaDisabled = String(running === (button.value === 'start'))
    }
  } catch {
    notice('The demo is not running. Start it with make chat.', 2 * REFRESH_MS)
  }
  setTimeout(showCluster, REFRESH_MS, server, run, convoId)
}

function addCard(server: DevServer, name: string): HTMLElement {
  const card = fromTemplate('#node')
  card.id = card.ariaLabel = find('strong', card).textContent = name
  for (const button of card.querySelectorAll('button')) {
    button.onclick = async () => {
      if (card.ariaBusy || button.ariaDisabled === 'true') return
      card.ariaBusy = 'true'
      find('span', card).textContent = button.value === 'start' ? 'Starting…' : 'Stopping…'
      await server.control(name, button.value).catch(showError)
      card.ariaBusy = null
    }
  }
  return find('#nodes').appendChild(card)
}
