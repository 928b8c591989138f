// Package filecopy copies and checks the files that a database lists.
//
// The database has the size and the SHA-256 of each upload, so a copy needs no state of its own. [Copy] leaves a
// file alone if the target has the right bytes, and otherwise takes it from the first source that has them. It
// reads back what it has written. After an interruption, call it again.
//
// A node may use the database meanwhile. An upload that is deleted during the run, or whose bytes a client has not
// sent yet, does not count as missing.
package filecopy
