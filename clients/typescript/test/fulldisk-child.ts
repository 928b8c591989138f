// Runs one check in a directory that is a small file system of its own.
import assert from 'node:assert/strict'
import { existsSync, readFileSync, statfsSync, writeFileSync } from 'node:fs'
import { sqliteStore, type OpenStore } from '@catbird/client'
import { fileStore, moveFileStore, nodeSqlite } from '@catbird/client/node'

const [check = '', disk = ''] = process.argv.slice(2)
const store = sqliteStore(`${disk}/db`, nodeSqlite())
const piece = (n: number) => Buffer.alloc(1 << 20, `<piece ${String(n)}>`)
const piecesLeft = () =>
  [...new Set(readFileSync(`${disk}/db`, 'latin1').match(/(?<=<piece )\d(?=>)/g))].sort().join('')

async function fill(opened: OpenStore, leaving: number) {
  for (let n = 0; n < 4; n++) await opened.set(`piece/${String(n)}`, piece(n))
  const { bavail, bsize } = statfsSync(disk)
  writeFileSync(`${disk}/other`, Buffer.alloc(bavail * bsize - leaving))
}

if (check === 'delete') {
  const opened = await store.open()
  await fill(opened, 128 << 10)
  await assert.rejects(opened.set('more', piece(9)), /disk is full/)
  await opened.delete('piece/1')
  assert.equal(piecesLeft(), '023')
  await opened.set('less', piece(4).subarray(0, 500 << 10))
  for (const n of [0, 2, 3]) assert.ok(piece(n).equals((await opened.get(`piece/${String(n)}`))!))
} else if (check === 'move') {
  const opened = await fileStore(`${disk}/old`).open()
  await opened.set('device', Uint8Array.of(1))
  await fill(opened, 3 << 20).finally(opened.close)
  await assert.rejects(moveFileStore(`${disk}/old`, store), { code: 'StoreFailed', message: /disk is full/ })
  assert.ok(piecesLeft() === '' && existsSync(`${disk}/old/device.bin`))
} else {
  const opened = await store.open()
  await fill(opened, check === 'wipe' ? 256 << 10 : 0).finally(opened.close)
  await store.wipe!()
  assert.equal(piecesLeft(), '')
}
