// The tests run in one process, so that they share a cluster.
import './engine.test.js'
import './conversation.test.js'
import './identity.test.js'
import './store.test.js'
import './crash.test.js'
import './devices.test.js'
import './race.test.js'
import './page.test.js'
