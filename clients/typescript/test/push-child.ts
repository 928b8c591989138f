// A background process that prints the message of one notification, and then must exit by itself.
import { trustOnFirstUse } from '@catbird/client'
import { fileStore } from '@catbird/client/node'
import { readNotification, type PushFields } from '@catbird/client/push'
import { DevServer } from './support/dev.js'

const [service = '', directory = '', storeKey = '', notification = ''] = process.argv.slice(2)
const fields = JSON.parse(notification) as PushFields & { did: string }
const options = {
  service,
  did: fields.did,
  deviceId: 'laptop',
  token: () => new DevServer(service).token(fields.did),
  store: fileStore(directory),
  storeKey: Buffer.from(storeKey, 'hex'),
  identity: trustOnFirstUse(),
}
console.log(JSON.stringify(await readNotification(options, fields)))
