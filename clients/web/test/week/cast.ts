// The people of the week, with real accounts at two reference PDSes.
import { serveApp } from '../../../typescript/test/pds/app.js'
import { approveOAuth, type Network } from '../../../typescript/test/pds/network.js'
import { press, signUp, submit } from '../actions.js'
import type { Person } from './people.js'
import type { Stage } from './stage.js'
import type { Device } from './truth.js'
import { Veteran } from './veteran.js'

export interface Cast {
  withAccount(name: string, kind: Device['kind'], displayName?: string): Promise<Person>
  /** Creates an account when the person first signs in. */
  withoutAccount(name: string, kind: Device['kind'], displayName?: string): Person
  withPreviousRelease(name: string): Promise<Veteran>
}

export async function castOn(network: Network, stage: Stage): Promise<Cast> {
  const url = await serveApp(network, { signUpNeedsLink: true })
  let accounts = 0
  const signedUp = new Set<string>()
  return {
    async withAccount(name, kind, displayName) {
      const { agent, did, handle, password } = await network.createAccount(name, accounts++ % 2 ? 1 : 0)
      const record = { $type: 'app.bsky.actor.profile', displayName }
      if (displayName)
        await agent.call(
          'com.atproto.repo.putRecord',
          {},
          { repo: did, collection: record.$type, rkey: 'self', record },
        )
      return stage.cast(name, kind, {
        handle,
        displayName,
        url,
        async signIn(page) {
          await submit(page, 'Your handle', handle)
          await approveOAuth(page, password)
        },
      })
    },
    withoutAccount: (name, kind, displayName) =>
      stage.cast(name, kind, {
        handle: `${name}.test`,
        displayName,
        url,
        async signIn(page) {
          const isNew = !signedUp.has(name)
          signedUp.add(name)
          await (isNew ? signUp(page, name) : submit(page, 'Your handle', `${name}.test`))
          await approveOAuth(page, 'a long password of my own')
          if (isNew) await (displayName ? submit(page, 'Name', displayName) : press(page, 'Skip'))
        },
      }),
    withPreviousRelease: async name =>
      new Veteran(name, await network.createAccount(name), network.options, stage.truth),
  }
}
