// Runs the command `catbird` as a user does.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { TestContext } from 'node:test'

export class Command {
  constructor(
    readonly home: string,
    readonly program = [process.execPath, resolve('dist/cli.js')],
    readonly directory?: string,
  ) {}

  spawn(args: string[], env: Record<string, string> = {}) {
    const [program = '', ...first] = this.program
    return spawn(program, [...first, ...args], {
      cwd: this.directory,
      env: { ...process.env, CATBIRD_HOME: this.home, ...env },
    })
  }

  async run(args: string[], input: string | Uint8Array = '', env: Record<string, string> = {}) {
    const child = this.spawn(args, env)
    child.stdin.on('error', () => undefined).end(input) // It may refuse the input before its end.
    const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')])
    return { code: child.exitCode, stdout, stderr }
  }

  /** Returns the output of a command that must succeed. */
  async ok(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(args)
    assert.equal(code, 0, stderr)
    return stdout.trimEnd()
  }

  async fails(args: string[], message: RegExp, input?: string | Uint8Array): Promise<void> {
    const { code, stderr } = await this.run(args, input)
    assert.match(stderr, message)
    assert.equal(code, 1)
  }

  /** Starts a command that keeps running. */
  start(t: Pick<TestContext, 'after'>, ...args: string[]) {
    const child = this.spawn(args)
    const [exited, stderr] = [once(child, 'exit'), text(child.stderr)]
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
    async function stop(signal: NodeJS.Signals = 'SIGTERM') {
      child.kill(signal)
      await exited
      return child.exitCode
    }
    async function line(): Promise<string> {
      const next = await lines.next()
      return next.done ? assert.fail(`the command has ended: ${await stderr}`) : next.value
    }
    t.after(() => stop('SIGKILL'))
    return { line, stop, exited, stderr, pid: child.pid }
  }
}
