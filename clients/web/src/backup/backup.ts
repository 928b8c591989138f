// The entry point of the code that load.tsx loads on demand.
export { CreateBackup, RestoreBackup } from './FileBackup.js'
export { BackupItem } from './Manage.js'
export { BackupBanner, Banners } from './Banners.js'
export { backUpBeforeSignOut } from './status.js'
export { ReceiveHistory } from './Transfer.js'
