// The seeded checks with a dishonest server. They need no cluster. make test-dishonest runs them with many seeds.
import './search/search.test.js'
import './dishonest/dishonest.test.js'
