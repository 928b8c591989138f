// The entry point @catbird/client/archive. The main entry point must import nothing from archive/.
export { exportHistory, importHistory } from './archive/backup.js'
export { newRecoveryCode } from './archive/code.js'
export { ownHistoryRequest, requestHistory } from './archive/requester.js'
export { historyRequests, watchHistoryRequests } from './archive/responder.js'
export type * from './archive/types.js'
