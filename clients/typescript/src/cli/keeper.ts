// The child process in which `catbird tail` opens the store. It ends with its parent.
import { Holder, failureOf } from './holder.js'

const opening = Holder.open(() => process.exit())
process.once('disconnect', () => {
  void opening.then(holder => holder?.close()).finally(() => process.exit())
})
process.send?.(
  await opening.then(
    holder => ({ result: holder !== undefined }),
    (error: unknown) => ({ error: failureOf(error) }),
  ),
)
