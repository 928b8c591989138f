import type { Engine, Group } from '@catbird/client'

function keepTree(group: Group): Group {
  const [commit, encrypt, process] = [group.commit.bind(group), group.encrypt.bind(group), group.process.bind(group)]
  return Object.assign(group, {
    commit: (add, remove, options) => commit(add, remove, { ...options, omitTree: false }).then(keepTreeIn),
    encrypt: (...args) => encrypt(...args).then(keepTreeIn),
    process: (...args) => process(...args).then(result => ('group' in result ? keepTreeIn(result) : result)),
  } satisfies Partial<Group>)
}

const keepTreeIn = <T extends { group: Group }>(result: T): T => ({ ...result, group: keepTree(result.group) })

/** Returns an engine that puts the ratchet tree into each GroupInfo, for the test servers that do not compute it. */
export const withTrees = (engine: Engine): Engine => ({
  ...engine,
  createGroup: (...args) => engine.createGroup(...args).then(keepTree),
  join: (...args) => engine.join(...args).then(keepTreeIn),
  joinExternally: (signer, groupInfo, options) =>
    engine.joinExternally(signer, groupInfo, { ...options, omitTree: false }).then(keepTreeIn),
  decode: state => keepTree(engine.decode(state)),
  decodeParts: parts => keepTree(engine.decodeParts!(parts)),
})
