package upgrade

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/ctxwait"
	"catbird/test/harness"
)

// inviters is large enough that every node owns some of their conversations.
const inviters = 12

// invitations is a load of changes with optional parts: a GroupInfo, and a welcome for one of two
// devices. It checks after each response that all parts are stored.
type invitations struct {
	phone, laptop *catbird.Client
	rounds        atomic.Int64
	stop          func()

	mu      sync.Mutex
	retries []func(context.Context) error // one for each acknowledged change
}

func startInvitations(t *testing.T, newClient func(device string) *catbird.Client) *invitations {
	v := &invitations{phone: newClient("phone"), laptop: newClient("laptop")}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	v.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(v.stop)
	for range inviters {
		group := harness.NewGroup(t, v.phone, 2)
		running.Go(func() {
			for epoch := int64(0); ctxwait.Sleep(ctx, 500*time.Millisecond); epoch += 3 {
				if err := v.round(context.WithoutCancel(ctx), group.ID, group.Members[0], epoch); err != nil {
					t.Errorf("conversation %s, from epoch %d: %v", group.ID, epoch, err)
					return
				}
				v.rounds.Add(1)
			}
		})
	}
	return v
}

func (v *invitations) awaitMore(t *testing.T, n int64) {
	t.Helper()
	goal := v.rounds.Load() + n
	harness.Await(t, "invitations", func() bool { return v.rounds.Load() >= goal || t.Failed() })
}

// round adds the phone of a new account, sends a message, commits, and removes the account.
func (v *invitations) round(ctx context.Context, convo, creator string, epoch int64) error {
	as, guest := v.phone.As(creator), fmt.Sprintf("did:plc:guest%s-%d", convo, epoch)
	data := func(what string) []byte { return fmt.Appendf(nil, "%s of %s", what, guest) }
	for name, device := range map[string]*catbird.Client{"phone": v.phone, "laptop": v.laptop} {
		if _, err := device.As(guest).PublishKeyPackages(ctx, []catbird.NewKeyPackage{{KeyPackage: data(name), CipherSuite: suite}}, false); err != nil {
			return err
		}
	}
	add := catbird.AddMembers{
		ConvoID: convo, DIDs: []string{guest}, Commit: data("add"), GroupInfo: data("info 1"), Welcome: data("welcome"), IdempotencyKey: guest,
		KeyPackageHashes: []catbird.KeyPackageHash{{DID: guest, Hash: fmt.Sprintf("%x", sha256.Sum256(data("phone")))}},
	}
	commit := catbird.SubmitCommit{ConvoID: convo, Commit: data("update"), GroupInfo: data("info 2"), IdempotencyKey: guest}
	leave := catbird.LeaveConvo{ConvoID: convo, TargetDID: guest, Commit: data("remove"), GroupInfo: data("info 3"), IdempotencyKey: guest}
	send := catbird.SendMessage{ConvoID: convo, Ciphertext: data("message"), Epoch: epoch + 1, IdempotencyKey: guest}

	if err := change(ctx, v, as, as.AddMembers, add, convo, catbird.GroupInfo{GroupInfo: add.GroupInfo, Epoch: epoch + 1}); err != nil {
		return err
	}
	if err := v.checkWelcome(ctx, guest, add.Welcome); err != nil {
		return err
	}
	if err := remember(ctx, v, as.SendMessage, send); err != nil {
		return err
	}
	if err := change(ctx, v, as, as.Commit, commit, convo, catbird.GroupInfo{GroupInfo: commit.GroupInfo, Epoch: epoch + 2}); err != nil {
		return err
	}
	return change(ctx, v, as, as.LeaveConvo, leave, convo, catbird.GroupInfo{GroupInfo: leave.GroupInfo, Epoch: epoch + 3})
}

// change sends a commit, and checks that its GroupInfo is stored.
func change[In any](ctx context.Context, v *invitations, as *catbird.Caller,
	send func(context.Context, In) (catbird.ChangeResult, error), in In, convo string, want catbird.GroupInfo,
) error {
	if err := remember(ctx, v, send, in); err != nil {
		return err
	}
	got, err := as.GetGroupInfo(ctx, convo)
	if err != nil {
		return fmt.Errorf("GroupInfo after %T: %w", in, err)
	}
	if got.Epoch != want.Epoch || !bytes.Equal(got.GroupInfo, want.GroupInfo) {
		return fmt.Errorf("GroupInfo after %T: got %q at epoch %d, want %q at epoch %d", in, got.GroupInfo, got.Epoch, want.GroupInfo, want.Epoch)
	}
	return nil
}

// remember sends a request, and keeps it for retryAll.
func remember[In any, Out comparable](ctx context.Context, v *invitations, send func(context.Context, In) (Out, error), in In) error {
	first, err := send(ctx, in)
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.retries = append(v.retries, func(ctx context.Context) error {
		again, err := send(ctx, in)
		if err != nil {
			return fmt.Errorf("retry of %T: %w", in, err)
		}
		if again != first {
			return fmt.Errorf("retry of %T: got %+v, want %+v", in, again, first)
		}
		return nil
	})
	return nil
}

// retryAll repeats the changes since the last call, many of which the other build stored.
func (v *invitations) retryAll(t *testing.T) {
	t.Helper()
	v.mu.Lock()
	retries := v.retries
	v.retries = nil
	v.mu.Unlock()
	for _, retry := range retries {
		if err := retry(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// checkWelcome checks that only the guest's phone has the welcome.
func (v *invitations) checkWelcome(ctx context.Context, guest string, welcome []byte) error {
	for _, device := range []*catbird.Client{v.phone, v.laptop} {
		got, err := device.As(guest).GetWelcomes(ctx, 10, "")
		if err != nil {
			return fmt.Errorf("welcomes of a device: %w", err)
		}
		found := slices.ContainsFunc(got.Welcomes, func(w catbird.Welcome) bool { return bytes.Equal(w.Welcome, welcome) })
		if isPhone := device == v.phone; found != isPhone {
			return fmt.Errorf("welcomes of a device (the invited one: %v): got %+v", isPhone, got)
		}
	}
	return nil
}
