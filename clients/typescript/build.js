// Builds the package into dist/, and the chat page and the tests into build/.
import { readFile, rm, writeFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { build } from 'esbuild'

// Patches for ts-mls, by file, as [original, replacement]. test/engine.test.ts covers them.
const clientState = [
  // RFC 9420, section 12.4.3.1: an unmerged leaf must be a non-blank descendant of the parent, and
  // the nodes between the two must list it. ts-mls requires equal lists all the way to the root.
  ['!== "leaf" && !dp.includes(toNodeIndex(i))', '!== "leaf" || !dp.includes(toNodeIndex(i))'],
  ['for (const parentIdx of dp)', 'for (const parentIdx of dp.slice(0, dp.indexOf(i)))'],
  [
    '!arraysEqual(dpNode.parent.unmergedLeaves, n.parent.unmergedLeaves)',
    '!dpNode.parent.unmergedLeaves.includes(unmergedLeaf)',
  ],
  // An invalid proposal among several causes an unhandled rejection, which crashes a Node process.
  ['grouped.add.reduce(async (acc, { proposal }) => {', '$& await acc;'],
  ['grouped.update.reduce(async (acc, { senderLeafIndex, proposal }) => {', '$& await acc;'],
]
const createCommit = [
  // A member who is alone has no path secrets, and ts-mls then uses a commit secret of zeros.
  // The member who was just removed could derive the next epoch.
  [
    '? new Uint8Array(cipherSuite.kdf.size)',
    '? (updatePath ? cipherSuite.rng.randomBytes(cipherSuite.kdf.size) : new Uint8Array(cipherSuite.kdf.size))',
  ],
  ['? new Uint8Array(cs.kdf.size)', '? cs.rng.randomBytes(cs.kdf.size)'],
  // An external commit cannot replace the only leaf, because ts-mls fails on an empty tree.
  [
    'removeLeafNode(ratchetTree, formerLeafIndex)',
    '(ratchetTree.filter(n => n?.nodeType === "leaf").length > 1 ? $& : [undefined])',
  ],
]
const processMessages = [
  // RFC 9420, section 12.4.2: the path secrets must match the public keys. Otherwise an attacker can
  // replace its forged leaf with a genuine one and still know the secrets.
  [
    'const newPkp = mergePrivateKeyPaths(',
    `for (const [index, pathSecret] of Object.entries(pathSecrets)) {
      if (!tree[index]) continue;
      const { publicKey } = await cs.hpke.deriveKeyPair(await deriveSecret(pathSecret, "node", cs.kdf));
      if ((await cs.hpke.exportPublicKey(publicKey)).join() !== tree[index].parent.hpkePublicKey.join())
        throw new ValidationError("a path secret does not match its public key");
    }
    $&`,
  ],
]
const treemath = [
  // An index outside the tree, which any sender can name, causes an endless loop.
  [
    'function directPath(nodeIndex, leafWidth) {',
    '$& if (!(nodeIndex >= 0 && nodeIndex <= 2 * root(leafWidth))) throw new RangeError("the node is outside the tree");',
  ],
]
const patches = { clientState, createCommit, processMessages, treemath }
const tsMls = {
  name: 'ts-mls',
  setup(bundler) {
    bundler.onLoad({ filter: /node_modules.ts-mls.*\.js$/ }, async ({ path }) => {
      let contents = await readFile(path, 'utf8')
      for (const [original, replacement] of patches[basename(path, '.js')] ?? []) {
        if (contents.split(original).length !== 2) throw new Error(`the patch no longer applies: ${original}`)
        contents = contents.replace(original, replacement)
      }
      return { contents }
    })
    // Leave out the libraries that only other cipher suites need.
    bundler.onResolve({ filter: /^@(noble|hpke)\// }, ({ path, kind }) => {
      if (kind === 'dynamic-import') return { path: 'cipher-suites', namespace: 'omitted' }
      return { path, external: true, sideEffects: false }
    })
    bundler.onLoad({ filter: /./, namespace: 'omitted' }, () => ({
      contents: 'throw new Error("unsupported cipher suite")',
    }))
  },
}

const { dependencies } = JSON.parse(await readFile('package.json', 'utf8'))
// Without the paths of tsconfig.json, the page and the tests import the built package, as an app does.
const common = { bundle: true, format: 'esm', target: 'es2022', tsconfigRaw: {} }

for (const directory of ['dist', 'build']) await rm(directory, { recursive: true, force: true })
await build({
  ...common,
  entryPoints: ['src/index.ts', 'src/node.ts'],
  outdir: 'dist',
  splitting: true,
  external: ['node:*', ...Object.keys(dependencies)],
  plugins: [tsMls],
})
await writeFile('dist/LICENSE', await readFile('../../LICENSE'))
await writeFile('dist/LICENSE.ts-mls', await readFile('node_modules/ts-mls/LICENSE'))
await build({
  ...common,
  entryPoints: ['chat/index.html', 'chat/style.css', 'chat/main.ts'],
  outdir: 'build/chat',
  loader: { '.html': 'copy' },
  minify: true,
})
await build({
  ...common,
  entryPoints: ['test/all.ts', 'test/crash-child.ts', 'test/bench.ts'],
  outdir: 'build/test',
  platform: 'node',
  packages: 'external',
  sourcemap: true,
})
