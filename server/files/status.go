package files

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"time"

	"catbird/persistence/blob"
)

// ErrNotOwned means that the node cannot show that the store belongs to its database. Nothing was changed.
var ErrNotOwned = errors.New("the store for files is not confirmed to belong to this database")

var errExcluded = fmt.Errorf("%w: the cluster uses another database", ErrNotOwned)

// State says what a node may do in its store. It may always read.
type State string

// The states of a store.
const (
	Checking  State = "checking"  // no check has finished yet
	Owned     State = "owned"     // the node may do everything
	Resuming  State = "resuming"  // the node may only add objects
	Contested State = "contested" // likewise, until it is settled which database is the owner
	Foreign   State = "foreign"   // the node may only object
	Unusable  State = "unusable"  // the marker cannot be read, or cannot be created
)

// Status is the result of the latest check. Its texts contain no addresses or names, so they can be public.
type Status struct {
	State State
	// Reason says why the store is Foreign.
	Reason string
	// InUse is true if the store is Foreign, and its owner has just been seen at work.
	InUse bool
	// Failure says why the store does not work. An Owned store has one if it refuses to write or to delete.
	Failure string
	// HeldUntil is when the owner may delete the files from before it got the bucket. It is zero from then on.
	HeldUntil time.Time
	// Files and Strays are the result of the last sweep of any node.
	Files, Strays int64
}

// The reasons for which a store is foreign.
const (
	otherDatabase = "another database has claimed it"
	takenOver     = "another copy of this database has taken it over, or this is a backup from before the takeover"
	behind        = "this database is a copy or an older backup of its owner"
	otherSite     = "this database is a copy of its owner, or has moved to another address"
	damagedMarker = "its marker " + markerKey + " is damaged"
)

const (
	hasRival  = "another installation uses the bucket, and either of the two may be a copy"
	rivalCure = "Stop the copy, or give it a bucket of its own. Then run on the original: catbirdctl files take"
)

// cure says what to do about a Foreign store.
func (s Status) cure() string {
	if s.InUse {
		return "The nodes of its owner are running. Check DATABASE_URL and S3_BUCKET, and give a staging copy a bucket of its own"
	}
	return "Check DATABASE_URL, S3_BUCKET and DATA_DIR, and give a staging copy a bucket of its own. " +
		"Only if this database is the rightful owner, as after a restore or a move, run: catbirdctl files take"
}

// Problems describes what stops users, and what the operator can do about it.
func (s Status) Problems() (problems []string) {
	switch s.State {
	case Foreign:
		problems = append(problems, "the store for files does not belong to this database: "+s.Reason+". Uploads are refused, and deletions wait. "+s.cure())
	case Contested:
		problems = append(problems, "deletions of files wait: "+hasRival+". "+rivalCure)
	}
	if s.Failure != "" {
		problems = append(problems, "the store for files does not work: "+s.Failure)
	}
	return problems
}

func (s Status) addsOnly() bool { return s.State == Resuming || s.State == Contested }

// SweepRefused reports whether the last sweep found too many strays to delete them without the operator.
func (s Status) SweepRefused() bool { return implausible(s.Files, s.Strays) }

// refusal returns the error for a change that the state does not allow.
func (s Status) refusal() error {
	switch {
	case s.Reason != "":
		return fmt.Errorf("%w: %s", ErrNotOwned, s.Reason)
	case s.State == Contested:
		return fmt.Errorf("%w: %s", ErrNotOwned, hasRival)
	case s.State == Unusable:
		return fmt.Errorf("%w: %s", ErrNotOwned, s.Failure)
	default:
		return fmt.Errorf("%w: the check takes about three minutes after a restart of the database", ErrNotOwned)
	}
}

// storeError is a failure of the store, as opposed to one of the database.
type storeError struct{ error }

func (e storeError) Unwrap() error { return e.error }

func inStore(err error) error {
	if err == nil {
		return nil
	}
	return storeError{err}
}

var plainCode = regexp.MustCompile(`^\w{1,64}$`)

// describeFailure returns the cause of a store's error and its cure, without the details that only the log may have.
func describeFailure(err error, bucket bool) string {
	response, responded := errors.AsType[*blob.ResponseError](err)
	switch {
	case !bucket:
		return "DATA_DIR/blobs cannot be used; the log has the cause"
	case errors.Is(err, blob.ErrNoCredentials):
		return "no AWS credentials were found; the log has the cause"
	case !responded:
		return "the bucket does not respond properly; check the service and S3_ENDPOINT"
	}
	cause := fmt.Sprintf("the bucket answers %s with status %d", response.Method, response.Status)
	if plainCode.MatchString(response.Code) {
		cause += " " + response.Code
	}
	switch {
	case response.Region != "":
		return cause + "; set S3_REGION=" + response.Region
	case response.Status == http.StatusUnauthorized, response.Status == http.StatusForbidden:
		return cause + "; check the access key, its permissions, and the node's clock"
	case response.Status < http.StatusInternalServerError:
		return cause + "; check S3_BUCKET, S3_ENDPOINT, S3_REGION and the access key"
	default:
		return cause + "; check the service"
	}
}
