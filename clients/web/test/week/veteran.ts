// A member whose program uses the client of the previous release.
import assert from 'node:assert/strict'
import { memoryStore, type Catbird, type Conversation } from '@catbird/client'
import type { AgentOptions, AtprotoAgent, openWithAgent } from '@catbird/client/atproto'
import { releasedUrl } from '../../../typescript/test/support/released.js'
import type { Chat, Truth } from './truth.js'

export class Veteran {
  /** What it has shown as unconfirmed. */
  readonly questions: string[] = []
  readonly #store = memoryStore()

  constructor(
    readonly person: string,
    readonly account: { handle: string; agent: AtprotoAgent },
    private readonly options: AgentOptions,
    private readonly truth: Truth,
  ) {
    truth.names.set(account.handle, person)
  }

  signsIn(): Promise<void> {
    return this.#visits(() => Promise.resolve())
  }

  accepts(chat: Chat): Promise<void> {
    return this.#visits(async me => {
      const end = this.truth.begin({ kind: 'accepted', chat, who: this.person })
      await (await conversationOf(me, chat)).accept()
      end()
    })
  }

  /** Writing needs proof of every member. */
  says(chat: Chat, text: string): Promise<void> {
    return this.#visits(async me => {
      const end = this.truth.begin({ kind: 'said', chat, by: this.person, text, photos: 0 })
      const conversation = await conversationOf(me, chat)
      await conversation.post(text)
      end()
      assert.deepEqual([this.questions, conversation.info.members.length], [[], this.truth.members(chat).length])
    })
  }

  triesTimer(chat: Chat): Promise<void> {
    return this.#visits(async me => {
      await assert.rejects((await conversationOf(me, chat)).setTimer(30), { code: 'NotAuthorized' })
    })
  }

  async #visits(action: (me: Catbird) => Promise<void>): Promise<void> {
    const url = new URL('atproto.js', releasedUrl()).href
    const released = (await import(url)) as { openWithAgent: typeof openWithAgent }
    const me = await released.openWithAgent(this.account.agent, { ...this.options, store: this.#store })
    me.on('change', ({ info }) => {
      if (info.unconfirmed ?? info.acceptedElsewhere) this.questions.push(JSON.stringify(info))
    })
    await action(me).finally(() => me.close())
  }
}

async function conversationOf(me: Catbird, { route }: Chat): Promise<Conversation> {
  const found = (await me.loadInbox()).find(({ id }) => route?.endsWith(id))
  assert.ok(found, 'the conversation is not in the inbox')
  return found
}
