// These tests run in a process of their own, because OpenMLS needs a global IndexedDB.
import './patches.test.js'
import './state.test.js'
import './keypackages.test.js'
import './vectors.test.js'
import './walk.test.js'
import './protocol.test.js'
import './differential/differential.test.js'
