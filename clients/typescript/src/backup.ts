// The entry point @catbird/client/backup. No other entry point may import from backup/.
export { backUp, deleteBackup, listBackups, replaceBackup, startBackup } from './backup/manage.js'
export { restoreBackups } from './backup/restore.js'
export type * from './backup/types.js'
export { watchBackup } from './backup/watch.js'
