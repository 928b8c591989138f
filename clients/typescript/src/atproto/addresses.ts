// Other accounts choose the hosts that the client contacts. These checks keep it out of the user's own network.

/** The networks that are not on the public internet, as first address and prefix length. */
const PRIVATE_IPV4: [string, number][] = [
  ['0.0.0.0', 8],
  ['10.0.0.0', 8],
  ['100.64.0.0', 10],
  ['127.0.0.0', 8],
  ['169.254.0.0', 16],
  ['172.16.0.0', 12],
  ['192.0.0.0', 24],
  ['192.168.0.0', 16],
  ['198.18.0.0', 15],
  ['224.0.0.0', 3],
]

const toNumber = (address: string) => address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0)

const isPrivateIPv4 = (address: number) =>
  PRIVATE_IPV4.some(([network, bits]) => address >>> (32 - bits) === toNumber(network) >>> (32 - bits))

/** Reports whether the hostname of a parsed URL is a loopback address. Parsing normalizes each address. */
export const isLoopback = (hostname: string) => /(^|\.)localhost\.?$|^127(\.\d+){3}$|^\[::1\]$/.test(hostname)

/** Reports whether the hostname of a URL is localhost or a private IP address. */
export function isPrivate(hostname: string): boolean {
  if (/^\d+(\.\d+){3}$/.test(hostname)) return isPrivateIPv4(toNumber(hostname))
  // On a network with NAT64, every IPv4 host has such an address.
  const [, high, low = ''] = /^\[64:ff9b::(\w+):(\w+)\]$/.exec(hostname) ?? []
  if (high) return isPrivateIPv4(parseInt(high, 16) * 65_536 + parseInt(low, 16))
  return hostname.startsWith('[') ? !/^\[[23]\w{3}:/.test(hostname) : isLoopback(hostname)
}

export type Allowed = { allowLocalhost: boolean; allowPrivate: boolean }

/** Reports whether the client may contact a URL that another account has chosen. */
export function isPermitted(url: string, { allowLocalhost, allowPrivate }: Allowed): boolean {
  if (!URL.canParse(url)) return false
  const { protocol, hostname } = new URL(url)
  if (allowLocalhost && isLoopback(hostname)) return protocol === 'http:' || protocol === 'https:'
  return protocol === 'https:' && (allowPrivate || !isPrivate(hostname))
}

/** In Node, throws if a name resolves to a private address. Browsers have no DNS lookup. */
export async function checkAddresses(hostname: string): Promise<void> {
  const { process } = globalThis as { process?: Partial<Pick<NodeJS.Process, 'getBuiltinModule'>> }
  const dns = process?.getBuiltinModule?.('node:dns')
  // If the name is unknown here, the request fails too, unless a proxy resolves it.
  const found = await dns?.promises.lookup(hostname, { all: true }).catch(() => [])
  for (const { address, family } of found ?? []) {
    if (isPrivate(new URL(`https://${family === 6 ? `[${address}]` : address}`).hostname))
      throw new Error(`${hostname} has the private address ${address}, which needs allowPrivate`)
  }
}
