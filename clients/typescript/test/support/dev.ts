/** The development endpoints of test/demo, which the page and the tests use. */
export class DevServer {
  constructor(readonly url: string) {}

  async token(did: string): Promise<string> {
    return (await this.request('POST', `token?${new URLSearchParams({ did })}`)).text()
  }

  async cluster(convoId = ''): Promise<{ run: string; nodes: { name: string; running: boolean; owner: boolean }[] }> {
    return (await this.request('GET', `cluster?convo=${convoId}`)).json()
  }

  /** Resolves when the node has stopped, was killed or has started. */
  async control(node: string, action: string): Promise<void> {
    await this.request('POST', `nodes/${node}/${action}`)
  }

  protected async request(method: string, path: string): Promise<Response> {
    const response = await fetch(`${this.url}/dev/${path}`, { method })
    if (!response.ok) throw new Error(await response.text())
    return response
  }
}
