// The entry point of the code that load.tsx loads on demand.
export { ForwardDialog } from './Forward.js'
export { ReportDialog } from './ReportDialog.js'
