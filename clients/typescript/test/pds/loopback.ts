// Importing this module confines the process to loopback, so that a default such as plc.directory fails at once.
import dns from 'node:dns'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'

const LOOPBACK = new Set(['localhost', '127.0.0.1', '::1'])
const refusal = (host: unknown) => new Error(`the test network only reaches loopback, not ${String(host)}`)

/** Returns the host in the arguments of Socket.connect, which net.connect passes as one array. */
function hostOf(args: unknown[]): unknown {
  const [first, second] = args.flat()
  if (typeof first === 'object') return (first as { host?: string }).host
  return typeof second === 'string' ? second : undefined
}

// LOOPBACK_DOMAIN=host:port leads the connections to that host to this loopback port.
const [domain, port] = process.env.LOOPBACK_DOMAIN?.split(':') ?? []

const { connect } = net.Socket.prototype
net.Socket.prototype.connect = function (this: net.Socket, ...args: unknown[]) {
  if (domain && hostOf(args) === domain) Object.assign(args.flat()[0] as object, { host: '127.0.0.1', port })
  const host = hostOf(args)
  if (!host || LOOPBACK.has(String(host))) return Reflect.apply(connect, this, args)
  process.nextTick(() => this.destroy(refusal(host)))
  return this
}

// Handles are resolved with TXT queries, which do not use a net.Socket.
for (const resolver of [dns.promises, dns.promises.Resolver.prototype]) {
  resolver.resolveTxt = name => Promise.reject(refusal(name))
}
syncBuiltinESMExports()
