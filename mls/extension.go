package mls

import (
	"encoding/binary"
	"slices"
)

// The extension types that every client supports without listing them in its capabilities.
const (
	ExtensionApplicationID        uint16 = 1
	ExtensionRatchetTree          uint16 = 2
	ExtensionRequiredCapabilities uint16 = 3
	ExtensionExternalPub          uint16 = 4
	ExtensionExternalSenders      uint16 = 5
)

// Extension is an entry in a list of extensions. A list contains each type at most once.
type Extension struct {
	Type uint16
	Data []byte
}

// FindExtension returns the data of the extension with the given type.
func FindExtension(list []Extension, extensionType uint16) (data []byte, found bool) {
	for _, e := range list {
		if e.Type == extensionType {
			return e.Data, true
		}
	}
	return nil, false
}

func isDefaultExtension(t uint16) bool {
	return t >= ExtensionApplicationID && t <= ExtensionExternalSenders
}

func readExtensions(r *reader) []Extension {
	list := readList(r, "extensions", MaxExtensions, func(r *reader) Extension {
		return Extension{Type: r.uint16(), Data: r.opaque()}
	})
	for i, e := range list {
		if _, found := FindExtension(list[:i], e.Type); found {
			r.fail(Malformed, "extension %#04x appears twice", e.Type)
		}
	}
	return list
}

func readContextExtensions(r *reader) []Extension {
	start := r.rest
	list := readExtensions(r)
	r.check(checkSize("the list of group context extensions", len(r.since(start)), MaxExtensionsSize))
	return list
}

func appendExtensions(b []byte, list []Extension) []byte {
	var content []byte
	for _, e := range list {
		content = appendOpaque(binary.BigEndian.AppendUint16(content, e.Type), e.Data)
	}
	return appendOpaque(b, content)
}

// requirements contains what a group demands of every leaf (RFC 9420, section 11.1).
type requirements struct {
	suite                              Suite // 0 if neither a suite nor a version is required
	extensions, proposals, credentials []uint16
}

// parseRequirements validates the extensions of a group context and returns their requirements.
func parseRequirements(suite Suite, list []Extension) (required requirements, err error) {
	required.suite = suite
	if data, found := FindExtension(list, ExtensionRequiredCapabilities); found {
		required, err = decode(data, func(r *reader) requirements {
			return requirements{suite, readCapabilityList(r), readCapabilityList(r), readCapabilityList(r)}
		})
		if err != nil {
			return required, err
		}
	}
	for _, e := range list {
		switch e.Type {
		case ExtensionApplicationID, ExtensionRatchetTree, ExtensionExternalPub:
			return required, refuse(Malformed, "extension %#04x is not allowed in a group context", e.Type)
		}
		required.extensions = append(required.extensions, e.Type)
	}
	_, err = externalSenderKeys(list)
	return required, err
}

func (q requirements) check(leaf *LeafNode) error {
	if c := &leaf.Capabilities; q.suite != 0 && (!slices.Contains(c.Versions, protocolVersion) || !slices.Contains(c.Suites, uint16(q.suite))) {
		return refuse(MissingCapability, "a leaf does not support MLS 1.0 with cipher suite %d", q.suite)
	}
	for _, t := range q.extensions {
		if !leaf.Supports(t) {
			return refuse(MissingCapability, "a leaf does not support extension %#04x", t)
		}
	}
	for _, t := range q.proposals {
		if !ProposalType(t).isDefault() && !slices.Contains(leaf.Capabilities.Proposals, t) {
			return refuse(MissingCapability, "a leaf does not support proposal type %#04x", t)
		}
	}
	for _, t := range q.credentials {
		if !slices.Contains(leaf.Capabilities.Credentials, t) {
			return refuse(MissingCapability, "a leaf does not support credential type %#04x", t)
		}
	}
	return nil
}

// externalSenderKeys returns the signature keys in the external_senders extension, if there is one.
func externalSenderKeys(list []Extension) ([][]byte, error) {
	data, found := FindExtension(list, ExtensionExternalSenders)
	if !found {
		return nil, nil
	}
	return decode(data, func(r *reader) [][]byte {
		return readList(r, "external senders", MaxExternalSenders, func(r *reader) []byte {
			key := r.opaque()
			readCredential(r)
			return key
		})
	})
}
