// The entry point of the code that load.tsx loads on demand.
export { Details } from './Details.js'
export { NewDirect, NewGroup } from './NewChat.js'
export { Requests } from './Requests.js'
export { UnsharedPins } from './UnsharedPins.js'
