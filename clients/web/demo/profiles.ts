// The demo has no PDS, so it makes up the profiles of its accounts.
import type { Identity } from '@catbird/client'

const SIDE = 256
const SHOULDERS = 'M30 256c0-50 40-72 98-72s98 22 98 72z'
const HEAD = 'M128 52c-32 0-52 24-52 60s22 66 52 66 52-30 52-66-20-60-52-60zM110 165h36v28c-8 12-28 12-36 0z'
const FEATURES = 'M108 112a5 6 0 1 0 .1 0zM148 112a5 6 0 1 0 .1 0zM110 144c10 8 26 8 36 0-6 18-30 18-36 0z'
const LONG = 'M128 36c-50 0-70 36-70 84v80h140v-80c0-48-20-84-70-84z'
const CURLS = 'M128 22a76 72 0 1 0 .1 0z'
const FRINGE = 'M72 112c-6-44 18-72 56-72s62 28 56 72c-8-12-12-22-14-32-24 10-56 10-82 4-4 10-8 18-16 28z'

const LOOKS: Record<
  string,
  { backdrop: string; shirt: string; skin: string; hair: string; behind: string } | undefined
> = {
  alice: { backdrop: '#ffd9b8', shirt: '#0d6e63', skin: '#dba17c', hair: '#4a2a1c', behind: LONG },
  bob: { backdrop: '#c5e1f5', shirt: '#c4532f', skin: '#f2c9a8', hair: '#a9712f', behind: '' },
  carol: { backdrop: '#e2d4f5', shirt: '#e0a526', skin: '#9c6644', hair: '#201a1c', behind: CURLS },
}

export const DISPLAY_NAMES = { alice: 'Alice Moreno', bob: 'Bob Lindqvist', carol: 'Carol Okafor' }

async function draw(user: string): Promise<Uint8Array | undefined> {
  const look = LOOKS[user]
  const canvas = new OffscreenCanvas(SIDE, SIDE)
  const context = canvas.getContext('2d')
  if (!look || !context) return undefined
  for (const [color, path] of [
    [look.backdrop, 'M0 0h256v256H0z'],
    [look.hair, look.behind],
    [look.shirt, SHOULDERS],
    [look.skin, HEAD],
    [look.hair, FRINGE],
    ['#2b1d19', FEATURES],
  ] as const) {
    context.fillStyle = color
    for (const part of path.split(/(?=M)/)) context.fill(new Path2D(part))
  }
  return new Uint8Array(await (await canvas.convertToBlob()).arrayBuffer())
}

/** Gives the accounts in `names` that name and a face. */
export function demoProfiles(names: Record<string, string | undefined>): Pick<Identity, 'profileOf' | 'pictureOf'> {
  return {
    profileOf(did) {
      const user = did.replace(/.*:/, '')
      return Promise.resolve(names[user] ? { displayName: names[user], pictureId: user } : {})
    },
    pictureOf: (_did, user) => draw(user),
  }
}
