// Package mutations checks the linearizability checker of test/linearizability.
//
// A checker that reports no violation may have missed one. The tests of this
// package therefore remove one safeguard of the service at a time, for example
// the check of the fence when rows are appended, and run a schedule in which this
// causes a violation. The checker must report it. Without the mutation, the same
// schedule must pass.
//
// The service itself is unchanged. The tests wrap what it is configured with:
//
//	dispatch, actor            one pair for each node
//	   │        └─ mutatedSessions
//	mutatedNode
//	   │
//	network                    delays, loses or refuses statements
//	   │
//	mutatedDatabase
//	   │
//	fakestore or PostgreSQL
//
// To add a mutation, declare it in mutation_test.go, change the behavior of one
// of the three wrappers, and add a schedule in which that causes a violation.
package mutations
