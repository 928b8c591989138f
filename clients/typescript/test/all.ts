// The tests run in one process, so that they share a cluster.
import './core.js'
import './more.js'
