// Connects the app to the test in Bun and Deno.
import process from 'node:process'
import { createInterface } from 'node:readline'
import { MARK, Wire } from './wire.js'

const wire = new Wire(line => process.stdout.write(`${MARK}${line}\n`))
Object.assign(globalThis, { wire })
createInterface(process.stdin).on('line', line => wire.receive(line))
