// The tests of make test-pds run in one process, so that they share a network.
import './loopback.test.js'
import './chat.test.js'
import './oauth.test.js'
import './proxy.test.js'
import './status.test.js'
import './migration.test.js'
import './main.test.js'
