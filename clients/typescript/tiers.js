// Finds the test files of the client or the chat app. A file can state its tier in a comment:
//
//   // tier: more        make test-more runs it.
//   // tier: more, mls   The same, in a process that it shares only with the other files of the group mls.
//   // tier: long, pds   The step pds of make test-long runs it.
//
// Without one, it runs in make test, or in the step web if it tests the app.
import { readdir, readFile } from 'node:fs/promises'

/** Returns the path, tier and group of each test file below `directory`, those in subfolders last. */
export async function testFiles(directory = 'test') {
  const entries = await readdir(directory, { withFileTypes: true })
  entries.sort((a, b) => a.isDirectory() - b.isDirectory() || (a.name < b.name ? -1 : 1))
  const files = []
  for (const entry of entries) {
    const path = `${directory}/${entry.name}`
    if (entry.isDirectory() && entry.name !== 'node_modules') files.push(...(await testFiles(path)))
    else if (/\.test\.tsx?$/.test(path)) files.push({ path, ...tierOf(path, await readFile(path, 'utf8')) })
  }
  return files
}

function tierOf(path, source) {
  const stated = /^\/\/ *tier:(.*)/im.exec(source)?.[1].trim()
  if (stated === undefined) return { tier: 'test' }
  if (!/^(more|(more|long), [a-z]+)$/.test(stated))
    throw new Error(`${path}: the tier must be "more", "more, GROUP" or "long, STEP", not "${stated}"`)
  const [tier, group] = stated.split(', ')
  return { tier, group }
}
