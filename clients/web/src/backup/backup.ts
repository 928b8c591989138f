// What load.tsx fetches.
export { CreateBackup, RestoreBackup } from './FileBackup.js'
export { BackupItem } from './Manage.js'
export { Notices, Offer } from './Notices.js'
export { backUpBeforeSignOut } from './status.js'
export { ReceiveHistory } from './Transfer.js'
