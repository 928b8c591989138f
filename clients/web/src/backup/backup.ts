// What load.ts fetches.
export { BackupItem } from './Manage.js'
export { Offer, Urgent } from './Notices.js'
export { backUpBeforeSignOut } from './status.js'
export { ReceiveHistory, SendHistory } from './Transfer.js'
