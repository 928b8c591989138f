package storetest

// DamagedLinks lists conversations as concurrent replacements of release 21f0b9e could leave them,
// in the order of their creation: id, replaced by, replaces. a and b form a cycle, and so do c, d
// and e, into which f leads. g and h share the successor i.
const DamagedLinks = `('a', 'b', 'b'), ('b', 'a', 'a'), ('c', 'd', 'f'), ('d', 'e', 'c'), ('e', 'c', 'd'), ('f', 'c', ''),
	('g', 'i', ''), ('h', 'i', ''), ('i', '', 'g')`

// RepairedLinks lists the same columns after the migration that repairs cycles.
const RepairedLinks = "a,b, b,,a c,d,f d,e,c e,,d f,c, g,i, h,i, i,,g"
