import type { TestContext } from 'node:test'

/** Watches what all clients send over their subscriptions. The result counts the calls of a method. */
export function watchCalls(t: TestContext): (method: string) => number {
  const { mock } = t.mock.method(WebSocket.prototype as { send(frame: string): void }, 'send')
  return method => mock.calls.filter(call => call.arguments[0].includes(`"method":"${method}"`)).length
}
