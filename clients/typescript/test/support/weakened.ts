// Bundles code without one of its safeguards, to show that a test notices the difference.
import { readFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build, type Plugin } from 'esbuild'

/** Replaces a text that occurs once in a file of src/. Differences in white space are ignored. */
export type Edit = [file: string, text: string, replacement: string]

function applyEdit(source: string, [file, text, replacement]: Edit): string {
  const pattern = text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll(' ', '\\s+')
  const parts = source.split(new RegExp(pattern))
  if (parts.length !== 2) throw new Error(`src/${file} has this text ${parts.length - 1} times, not once: ${text}`)
  return parts.join(replacement)
}

/** Imports `entry` with the edits, which change no file. It throws if one of them does not apply. */
export async function importWeakened<T>(entry: string, name: string, edits: Edit[]): Promise<T> {
  const sources = new Map<string, string>()
  for (const edit of edits) {
    const path = resolve('src', edit[0])
    sources.set(path, applyEdit(sources.get(path) ?? (await readFile(path, 'utf8')), edit))
  }
  const plugin: Plugin = {
    name: 'weaken',
    setup(bundler) {
      // Only the built package has the patches of ts-mls.
      bundler.onResolve({ filter: /\/tsmls\.js$/ }, () => ({ path: '@catbird/client', external: true }))
      bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const contents = sources.get(path)
        sources.delete(path)
        return contents === undefined ? undefined : { contents, loader: 'ts' }
      })
    },
  }
  const outfile = resolve('build/weakened', `${entry.replace(/\W/g, '-')}-${name}.js`)
  const target = { format: 'esm', platform: 'node', target: 'es2022', packages: 'external', tsconfigRaw: {} } as const
  await build({ ...target, entryPoints: [entry], outfile, bundle: true, plugins: [plugin] })
  if (sources.size > 0) throw new Error(`${entry} does not import ${[...sources.keys()].join(', ')}`)
  return import(pathToFileURL(outfile).href)
}
