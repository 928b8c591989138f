package router

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

type publishKeyPackageInput struct {
	KeyPackage     xrpc.Base64 `json:"keyPackage" xrpc:"required"`
	CipherSuite    string      `json:"cipherSuite" xrpc:"required"`
	Expires        *xrpc.Time  `json:"expires"`
	IdempotencyKey string      `json:"idempotencyKey"`
}

type publishKeyPackageOutput struct{}

// publishKeyPackage stores one key package for the default device (id "").
func (rt *Router) publishKeyPackage(r *request, in *publishKeyPackageInput) (publishKeyPackageOutput, error) {
	one := keyPackageInput{KeyPackage: in.KeyPackage, CipherSuite: in.CipherSuite, Expires: in.Expires}
	return publishKeyPackageOutput{}, rt.publish(r, &publishKeyPackagesInput{KeyPackages: []keyPackageInput{one}, IdempotencyKey: in.IdempotencyKey}, *in)
}

type keyPackageInput struct {
	KeyPackage  xrpc.Base64 `json:"keyPackage" xrpc:"required"`
	CipherSuite string      `json:"cipherSuite" xrpc:"required"`
	Expires     *xrpc.Time  `json:"expires"`
	LastResort  bool        `json:"lastResort"`
}

type publishKeyPackagesInput struct {
	DeviceID       string            `json:"deviceId"`
	KeyPackages    []keyPackageInput `json:"keyPackages" xrpc:"required"`
	Replace        bool              `json:"replace"`
	IdempotencyKey string            `json:"idempotencyKey"`
	DeviceName     string            `json:"deviceName" digest:"deviceName"`
}

type supplyView struct {
	CipherSuite string `json:"cipherSuite"`
	Available   int64  `json:"available"` // without the last resort
	LastResort  bool   `json:"lastResort"`
}

type publishKeyPackagesOutput struct {
	Supply []supplyView `json:"supply"`
}

// publishKeyPackages registers a device and stores key packages, which others use to add it to
// groups.
func (rt *Router) publishKeyPackages(r *request, in *publishKeyPackagesInput) (publishKeyPackagesOutput, error) {
	if err := rt.publish(r, in, *in); err != nil {
		return publishKeyPackagesOutput{}, err
	}
	stored, err := rt.config.Store.ListKeyPackages(r.ctx, r.caller, in.DeviceID)
	if err != nil { // any other error code would imply that nothing was stored
		return publishKeyPackagesOutput{}, fmt.Errorf("%w: %v", persistence.ErrOutcomeUnknown, err)
	}
	supply := []supplyView{}
	for _, k := range stored {
		i := slices.IndexFunc(supply, func(s supplyView) bool { return s.CipherSuite == k.CipherSuite })
		if i < 0 {
			i, supply = len(supply), append(supply, supplyView{CipherSuite: k.CipherSuite})
		}
		if k.LastResort {
			supply[i].LastResort = true
		} else {
			supply[i].Available++
		}
	}
	return publishKeyPackagesOutput{supply}, nil
}

// publish validates and stores key packages. body is the input as the client sent it.
func (rt *Router) publish(r *request, in *publishKeyPackagesInput, body any) error {
	change, err := r.newChange("", in.IdempotencyKey, body)
	origin, originErr := rt.config.Verifier.Origin(r.ctx, r.token)
	nameErr := conversation.CheckText("deviceName", in.DeviceName, conversation.MaxDeviceName)
	if err := cmp.Or(err, conversation.CheckDeviceID(in.DeviceID), nameErr, originErr); err != nil {
		return err
	}
	if len(in.KeyPackages) > conversation.MaxKeyPackages*2+len(conversation.CipherSuites) { // bounds the transaction
		return conversation.NewError(conversation.TooManyKeyPackages, "keyPackages: publish the supply of at most two cipher suites at once")
	}
	now := rt.now()
	p := persistence.KeyPackageUpload{
		Request: change, Device: in.DeviceID, Name: in.DeviceName, Replace: in.Replace, Limit: conversation.MaxKeyPackages, Origin: origin,
	}
	for _, k := range in.KeyPackages {
		if err := k.validate(now); err != nil {
			return err
		}
		expires := now.Add(conversation.MaxKeyPackageLife)
		if k.Expires != nil {
			expires = k.Expires.Time
		}
		if !expires.After(now) { // a retry may arrive after the expiration
			_, err := rt.priorResult(r, change, conversation.OpPublishKeyPackage, conversation.NewError(conversation.InvalidRequest, "expires: must be in the future"))
			return err
		}
		if err := conversation.CheckKeyPackage(k.KeyPackage, k.CipherSuite, r.caller, in.DeviceID, now); err != nil {
			return err
		}
		if k.LastResort && slices.ContainsFunc(p.Packages, func(o persistence.KeyPackage) bool { return o.LastResort && o.CipherSuite == k.CipherSuite }) {
			return conversation.NewError(conversation.InvalidRequest, "keyPackages: must have at most one last resort for each cipher suite")
		}
		hash := sha256.Sum256(k.KeyPackage)
		p.Packages = append(p.Packages, persistence.KeyPackage{
			CipherSuite: k.CipherSuite, Data: k.KeyPackage, Hash: hash[:], Expires: expires, LastResort: k.LastResort,
		})
	}
	_, err = rt.config.Store.PublishKeyPackages(r.ctx, p)
	return err
}

func (in *keyPackageInput) validate(now time.Time) error {
	switch {
	case !isCipherSuite(in.CipherSuite):
		return errCipherSuite
	case len(in.KeyPackage) == 0:
		return conversation.NewError(conversation.InvalidKeyPackage, "keyPackage: must not be empty")
	case len(in.KeyPackage) > conversation.MaxKeyPackage:
		return conversation.NewError(conversation.InvalidKeyPackage, "keyPackage: must have at most %d bytes", conversation.MaxKeyPackage)
	case in.Expires == nil:
		return nil
	case in.Expires.After(now.Add(conversation.MaxKeyPackageLife)):
		return conversation.NewError(conversation.ExpirationTooFar, "expires: must be at most %d days from now",
			int(conversation.MaxKeyPackageLife/(24*time.Hour)))
	}
	return nil
}

func isCipherSuite(name string) bool {
	_, ok := conversation.CipherSuites[name]
	return ok
}

var errCipherSuite = conversation.NewError(conversation.InvalidCipherSuite, "cipherSuite: is not supported")

type getKeyPackagesInput struct {
	DIDs        []string `json:"dids" xrpc:"required"`
	CipherSuite string   `json:"cipherSuite"`
}

type keyPackageView struct {
	DID            string `json:"did"`
	KeyPackage     []byte `json:"keyPackage"` // encoded as base64
	CipherSuite    string `json:"cipherSuite"`
	KeyPackageHash string `json:"keyPackageHash"`
	DeviceID       string `json:"deviceId"`
	LastResort     bool   `json:"lastResort"`
}

type getKeyPackagesOutput struct {
	KeyPackages []keyPackageView `json:"keyPackages"`
	Missing     []string         `json:"missing"`
}

// getKeyPackages returns a key package for each device of the given DIDs, and the DIDs that have none.
func (rt *Router) getKeyPackages(r *request, in *getKeyPackagesInput) (getKeyPackagesOutput, error) {
	dids, err := in.uniqueDIDs()
	if err != nil {
		return getKeyPackagesOutput{}, err
	}
	found, err := rt.config.Store.FindKeyPackages(r.ctx, persistence.KeyPackagesQuery{
		Caller: r.caller, DIDs: dids, CipherSuite: in.CipherSuite, MaxBytes: conversation.MaxResponseBytes,
	})
	if err != nil {
		return getKeyPackagesOutput{}, err
	}
	size := int64(0)
	for i := range found {
		size += int64(len(found[i].Data)) * responseCopies
	}
	if err := rt.inFlight.reserve(r, size); err != nil {
		return getKeyPackagesOutput{}, err
	}
	rt.inFlight.endRead(r)
	found = rt.activeKeyPackages(r, found)
	out := getKeyPackagesOutput{KeyPackages: make([]keyPackageView, len(found)), Missing: []string{}}
	hasKeyPackage := make(map[string]bool, len(dids))
	for i, k := range found {
		hasKeyPackage[k.DID] = true
		out.KeyPackages[i] = keyPackageView{
			DID: k.DID, KeyPackage: emptyIfNil(k.Data), CipherSuite: k.CipherSuite, KeyPackageHash: hex.EncodeToString(k.Hash),
			DeviceID: k.Device, LastResort: k.LastResort,
		}
	}
	for _, did := range dids {
		if !hasKeyPackage[did] {
			out.Missing = append(out.Missing, did)
		}
	}
	return out, nil
}

// uniqueDIDs validates the input and returns its DIDs without duplicates.
func (in *getKeyPackagesInput) uniqueDIDs() ([]string, error) {
	if len(in.DIDs) > conversation.MaxKeyPackageDIDs {
		return nil, conversation.NewError(conversation.TooManyDids, "dids: must have at most %d entries", conversation.MaxKeyPackageDIDs)
	}
	if in.CipherSuite != "" && !isCipherSuite(in.CipherSuite) {
		return nil, errCipherSuite
	}
	seen := make(map[string]bool, len(in.DIDs))
	dids := make([]string, 0, len(in.DIDs))
	for _, did := range in.DIDs {
		if !conversation.IsValidDID(did) {
			return nil, conversation.NewError(conversation.InvalidRequest, "dids: contains a value that is not a DID")
		}
		if !seen[did] {
			seen[did] = true
			dids = append(dids, did)
		}
	}
	return dids, nil
}

type listKeyPackagesInput struct {
	DeviceID string `json:"deviceId"`
}

type ownKeyPackageView struct {
	KeyPackageHash string    `json:"keyPackageHash"`
	CipherSuite    string    `json:"cipherSuite"`
	Expires        xrpc.Time `json:"expires"`
	LastResort     bool      `json:"lastResort"`
}

type listKeyPackagesOutput struct {
	KeyPackages []ownKeyPackageView `json:"keyPackages"`
}

// listKeyPackages returns the hashes of a device's unused key packages.
func (rt *Router) listKeyPackages(r *request, in *listKeyPackagesInput) (listKeyPackagesOutput, error) {
	if err := conversation.CheckDeviceID(in.DeviceID); err != nil {
		return listKeyPackagesOutput{}, err
	}
	stored, err := rt.config.Store.ListKeyPackages(r.ctx, r.caller, in.DeviceID)
	return viewOwnKeyPackages(stored), err
}

func viewOwnKeyPackages(stored []persistence.KeyPackage) listKeyPackagesOutput {
	views := make([]ownKeyPackageView, len(stored))
	for i, k := range stored {
		views[i] = ownKeyPackageView{hex.EncodeToString(k.Hash), k.CipherSuite, viewTime(k.Expires), k.LastResort}
	}
	return listKeyPackagesOutput{views}
}
