package actor

// growStack grows the stack of a new goroutine to the 16 kB that a batch needs. That takes one short copy. Growing
// on demand takes up to three, each of a deeper stack.
//
//go:noinline
func growStack() {
	var frame [10 << 10]byte
	keepFrame(frame[:])
}

//go:noinline
func keepFrame([]byte) {}
