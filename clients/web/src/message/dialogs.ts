// What load.tsx fetches.
export { ForwardDialog } from './Forward.js'
export { ReportDialog } from './ReportDialog.js'
