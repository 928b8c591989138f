import type { operationsOf } from './calls.js'

/** The operations of a device. Each can be repeated safely when another tab takes over. */
export type Operations = ReturnType<typeof operationsOf>

export type Result<M extends keyof Operations> = Awaited<ReturnType<Operations[M]>>

/** A device in this process or in another tab. */
export interface Backend {
  call<M extends keyof Operations>(method: M, ...args: Parameters<Operations[M]>): Promise<Result<M>>
  close(): Promise<void>
}
