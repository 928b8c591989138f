// Package erasure erases accounts, and deletes conversations that everybody has left.
//
// An erasure is first recorded in the database. From then on, the account gets no session. Any node can
// reserve the record, and then works through bounded steps, saving its position after each:
//
//	sessions → devices → leave → conversations → rows
//
// Every step is safe to repeat. If a node fails, its reservation expires, and another node continues
// from the saved position. The last step deletes the record, and the account can start anew.
//
// docs/security.md lists what remains.
package erasure
