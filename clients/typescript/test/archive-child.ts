// One device of a large transfer. It prints a report, and can kill itself halfway through a phase.
import { writeSync } from 'node:fs'
import { Catbird, trustOnFirstUse } from '@catbird/client'
import {
  requestHistory,
  watchHistoryRequests,
  type HistoryProgress,
  type HistoryRequest,
} from '@catbird/client/archive'
import { fileStore } from '@catbird/client/node'
import { DevServer } from './support/dev.js'
import { digestHistory, fillHistory } from './support/history.js'

const MESSAGES = 100_000
const [service = '', did = '', deviceId = '', directory = '', step, killIn] = process.argv.slice(2)
const token = () => new DevServer(service).token(did)
const me = await Catbird.open({
  service,
  did,
  deviceId,
  token,
  store: fileStore(directory),
  identity: trustOnFirstUse(),
})

function memoryInUse(): number {
  globalThis.gc?.()
  globalThis.gc?.() // Buffers are freed in the background, and the next collection waits for that.
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

const before = memoryInUse()
const report = { phases: {} as Record<string, [number, number] | undefined>, growth: 0 }
let measuredAt = -Infinity

function onProgress({ phase, done }: HistoryProgress): void {
  report.phases[phase] = [report.phases[phase]?.[0] ?? done, done]
  if (Math.abs(done - measuredAt) >= MESSAGES / 10) {
    report.growth = Math.max(report.growth, memoryInUse() - before)
    measuredAt = done
  }
  if (phase !== killIn || done < MESSAGES / 2) return
  writeSync(1, JSON.stringify(report))
  process.kill(process.pid, 'SIGKILL')
}

if (step === 'fill') await fillHistory(me, MESSAGES, 500)
if (step === 'ask') await (await requestHistory(me)).code()
if (step === 'receive') await (await requestHistory(me)).confirm({ onProgress })
if (step === 'send') {
  const request = await new Promise<HistoryRequest>(resolve => {
    watchHistoryRequests(me, ([first]) => {
      if (first) resolve(first)
    })
  })
  if (request.status === 'new') await request.code()
  await request.approve({ onProgress })
}
const digest = step === 'fill' || step === 'receive' ? await digestHistory(me) : undefined
writeSync(1, JSON.stringify({ ...report, digest }))
await me.close()
