package conversation

import "regexp"

// The members of a conversation are accounts, identified by DIDs. A device is one MLS client of an
// account. The client chooses the device id, which is "" for clients that do not send one.
const (
	MaxDevices  = 10 // per account
	MaxDeviceID = 64 // characters
	// MaxDeviceName limits the name that a device shows to its own account, in characters.
	MaxDeviceName = 64
	// MaxRemovedDevices is how many removals a store keeps for each account. The limit is part of
	// the database schema.
	MaxRemovedDevices = 1000
)

var deviceID = regexp.MustCompile(`^[A-Za-z0-9._~-]*$`)

// CheckDeviceID returns InvalidRequest unless id is short and safe to use in a URL.
func CheckDeviceID(id string) error {
	if len(id) > MaxDeviceID || !deviceID.MatchString(id) {
		return NewError(InvalidRequest, "deviceId: must be at most %d letters, digits or characters of -._~", MaxDeviceID)
	}
	return nil
}

// Errors that stores return when a device publishes key packages.
var (
	ErrTooManyDevices     = NewError(TooManyDevices, "an account has at most %d devices; remove one first", MaxDevices)
	ErrTooManyKeyPackages = NewError(TooManyKeyPackages, "a device has at most %d unused key packages of each cipher suite", MaxKeyPackages)
)
