// Schedules the replacement of a device's leaf key. The times are random, so that a group's commits are spread out.
// They follow the device's clock, because only their distance matters.
import { patchKeys, type Patch } from './patch.js'
import type { Snapshot } from './snapshot.js'

const SECOND = 1000
const DAY = 86_400 * SECOND
const WEEK = 7 * DAY
/** A rotation that is later than this was missed while the device was off, perhaps together with many others. */
const LATE_MS = 60 * SECOND

/** Every device reads every key update. Above this size, each one updates less often, so that their sum stays the same. */
const SMALL_GROUP_LEAVES = 50
/** It makes the longest interval 90 days. */
const MAX_STRETCH = 15

export const stretchFor = (leaves: number) => Math.min(Math.max(1, leaves / SMALL_GROUP_LEAVES), MAX_STRETCH)
const stretchOf = ({ group }: Snapshot) => stretchFor((group?.peers.length ?? 0) + 1)

const between = (min: number, max: number) => Math.round(min + Math.random() * (max - min))

/** The leaf key of a welcome is from a key package, which may be months old or, as a last resort, shared between groups. */
export const afterWelcome = (leaves: number): Patch =>
  patchKeys({
    rotateAt: Date.now() + 30 * SECOND + between(0, Math.min(leaves ** 2 * SECOND, 3 * DAY)),
    postponed: undefined,
  })

export const afterRotation = (snapshot: Snapshot): Patch =>
  patchKeys({
    rotateAt: Date.now() + Math.round(between(4 * DAY, 6 * DAY) * stretchOf(snapshot)),
    rotatedAt: snapshot.info.messageCount,
    postponed: undefined,
  })

/** The server keeps commits for ever, so a key is replaced only once a message was written under it, or is about to be. */
export const isKeyUnused = ({ info, rotatedAt = 0 }: Snapshot) => info.messageCount === rotatedAt

/**
 * Returns the milliseconds until the rotation. A time that is too far ahead means that the clock was set back, or that
 * the group has shrunk.
 */
export function timeToRotation(snapshot: Snapshot): number {
  const wait = (snapshot.rotateAt ?? 0) - Date.now()
  return wait > WEEK * stretchOf(snapshot) ? -Infinity : wait
}

/** Reports whether the key must be replaced before the device sends. */
export const isRotationDue = (snapshot: Snapshot) => snapshot.postponed === true || timeToRotation(snapshot) <= 0

/** Moves a missed rotation to a random later time, once. A large group gets about one commit in 30 seconds. */
export function postponeIfLate(snapshot: Snapshot, leaves: number): Patch | undefined {
  if (snapshot.postponed || timeToRotation(snapshot) > -LATE_MS) return undefined
  return patchKeys({
    rotateAt: Date.now() + between(0, Math.min(leaves * 100, 30 * SECOND) * Math.min(leaves, 2880)),
    postponed: true,
  })
}
