package workload

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// Names of the steps that others depend on.
const (
	stepPublish  = "bob publishes a key package"
	stepDevice   = "bob adds a device"
	stepFind     = "alice finds its key package"
	stepCreate   = "alice creates the conversation"
	stepAdd      = "alice adds bob"
	stepList     = "bob finds the conversation"
	stepWelcome  = "bob gets the welcome"
	stepSend     = "alice sends a message"
	stepCommit   = "alice commits new keys"
	stepBobLeave = "bob leaves"
	stepClose    = "alice leaves too, which closes it"
)

// smokeDevice is the device that the script uses, so that it never removes a real device.
const smokeDevice = "catbirdctl-smoke"

// script takes a conversation with two members through its whole lifecycle. Its commits, messages
// and key packages are random bytes, which the service must accept.
type script struct {
	alice, bob *catbird.Caller
	ledger     *convoLedger

	id                                                        string
	welcome, keyPackage, deviceKeyPackage, add, message, keys []byte

	found []catbird.KeyPackageHash // the key packages that alice uses
	first ack                      // the response to the message
}

func newScript(api *catbird.Client, alice, bob string) *script {
	randomBytes := func(n int) []byte {
		b := make([]byte, n)
		_, _ = rand.Read(b) // never fails
		return b
	}
	id := hex.EncodeToString(randomBytes(16))
	return &script{
		alice: api.As(alice), bob: api.As(bob),
		id: id, ledger: NewLedger().convo(id, alice),
		welcome: randomBytes(600), keyPackage: randomBytes(300), add: randomBytes(500), message: randomBytes(1024), keys: randomBytes(400),
		deviceKeyPackage: randomBytes(300),
	}
}

func (s *script) steps() []step {
	return []step{
		{stepPublish, "publishKeyPackage", nil, s.publish},
		{stepDevice, "publishKeyPackages", []string{stepPublish}, s.addDevice},
		{stepFind, "getKeyPackages", []string{stepDevice}, s.find},
		{"bob opens his app", "getUpdates", []string{stepDevice}, s.readUpdates},
		{"bob reads the state of his device", "getDeviceState", []string{stepDevice}, s.readSummaries},
		{"alice can reach bob", "getReachable", []string{stepDevice}, s.findContacts},
		{stepCreate, "createConvo", nil, s.create},
		{"bob may not read it yet", "getEpoch", []string{stepCreate}, s.checkNotMember},
		{stepAdd, "addMembers", []string{stepCreate, stepFind}, s.addBob},
		{stepList, "getConvos", []string{stepAdd}, s.list},
		{"his device can join", "getGroupInfo", []string{stepAdd}, s.checkJoinable},
		{stepWelcome, "getWelcome", []string{stepAdd}, s.getWelcome},
		{"bob confirms it", "confirmWelcome", []string{stepWelcome}, s.confirm},
		{"bob receives live events", "subscribeEvents", []string{stepAdd}, s.receive},
		{stepSend, "sendMessage", []string{stepAdd}, s.send},
		{"a retry returns the same response", "sendMessage", []string{stepSend}, s.sendAgain},
		{"bob reads both", "getMessages", []string{stepSend}, s.read},
		{"bob marks them as read", "updateRead", []string{stepSend, stepList}, s.markRead},
		{stepCommit, "commit", []string{stepAdd}, s.commit},
		{"a message for an old epoch is rejected", "sendMessage", []string{stepCommit}, s.sendLate},
		{"bob reads the commits", "getCommits", []string{stepCommit}, s.commits},
		{"bob knows the epoch", "getEpoch", []string{stepCommit}, s.epoch},
		{"alice deletes her message", "deleteMessages", []string{stepSend}, s.deleteMessage},
		{"a forged report is rejected", "reportMessage", []string{stepSend}, s.forgeReport},
		{"alice uploads and downloads a file", "createUpload", []string{stepCreate}, s.storeFile},
		{"alice replaces the conversation", "replaceConvo", []string{stepAdd}, s.replace},
		{"alice stores a bookmark", "putBookmark", []string{stepCreate}, s.storeBookmark},
		{"a plain conversation has no public state", "getPublicState", []string{stepAdd}, s.readPublicState},
		{"a forged link is rejected", "requestToJoin", []string{stepCreate}, s.tryLink},
		{"alice stores a notice", "putNotice", []string{stepCreate}, s.storeNotice},
		{"alice mutes and unmutes", "muteConvo", []string{stepCreate}, s.mute},
		{"alice archives and unarchives", "archiveConvo", []string{stepCreate}, s.archive},
		{"a subscription for a wrong key is rejected", "putPushSubscription", []string{stepDevice}, s.subscribe},
		{stepBobLeave, "leaveConvo", []string{stepAdd}, s.leave},
		{stepClose, "leaveConvo", []string{stepBobLeave}, s.close},
		{"alice may not read it any more", "getEpoch", []string{stepClose}, s.checkClosed},
		{"the device asks for history, and cancels", "createHistoryRequest", []string{stepDevice}, s.requestHistory},
		{"the device stores a backup, and deletes it", "putBackup", []string{stepDevice}, s.storeBackup},
		{"bob removes the device", "removeDevice", []string{stepDevice}, s.removeDevice},
		{"bob blocks an account, and unblocks it", "blockAccount", []string{stepPublish}, s.block},
		{"bob exports his account", "exportAccount", []string{stepPublish}, s.exportAccount},
		{"both end their sessions", "deleteSession", []string{stepCreate}, s.endSessions},
	}
}

func (s *script) publish(ctx context.Context) error {
	return s.bob.PublishKeyPackage(ctx, catbird.PublishKeyPackage{KeyPackage: s.keyPackage, CipherSuite: suite})
}

func (s *script) addDevice(ctx context.Context) error {
	if _, err := s.bob.PublishKeyPackages(ctx, []catbird.NewKeyPackage{{KeyPackage: s.deviceKeyPackage, CipherSuite: suite}}, true); err != nil {
		return err
	}
	listed, err := s.bob.ListKeyPackages(ctx)
	return cmp.Or(err, checkEqual("the number of key packages", len(listed), 1))
}

// find looks for the key package of the new device, and for one of the default device, which may be
// from an earlier run. Alice then uses both key packages that bob has published.
func (s *script) find(ctx context.Context) error {
	got, err := s.alice.GetKeyPackages(ctx, []string{s.bob.DID()}, suite)
	if err != nil {
		return err
	}
	for _, data := range [][]byte{s.deviceKeyPackage, s.keyPackage} {
		s.found = append(s.found, catbird.KeyPackageHash{DID: s.bob.DID(), Hash: fmt.Sprintf("%x", sha256.Sum256(data))})
	}
	hashes := map[string]string{} // by device
	for _, k := range got.KeyPackages {
		if sum := sha256.Sum256(k.KeyPackage); hex.EncodeToString(sum[:]) != k.Hash || k.DID != s.bob.DID() {
			return fmt.Errorf("a key package of %s with hash %s has another hash", k.DID, k.Hash)
		}
		hashes[k.DeviceID] = k.Hash
	}
	return cmp.Or(
		checkEqual("the hash of the new device's key package", hashes[smokeDevice], s.found[0].Hash),
		checkEqual("the presence of the default device's key package", hashes[""] != "", true))
}

func (s *script) checkJoinable(ctx context.Context) error {
	members, membersErr := s.alice.GetMembers(ctx, s.id)
	welcomes, welcomesErr := s.bob.GetWelcomes(ctx, 1, "")
	info, err := s.bob.GetGroupInfo(ctx, s.id)
	listed := slices.ContainsFunc(members.Members, func(m catbird.Member) bool { return slices.Contains(m.Devices, catbird.Device{DeviceID: smokeDevice}) })
	return cmp.Or(membersErr, welcomesErr, err,
		checkEqual("listed", listed, true), checkEqual("the number of welcomes", len(welcomes.Welcomes), 1), checkBytes("groupInfo", info.GroupInfo, s.add))
}

// replace replaces the conversation, and closes the new one.
func (s *script) replace(ctx context.Context) error {
	successor := s.id + "02"
	if _, err := s.alice.CreateConvo(ctx, catbird.CreateConvo{GroupID: successor, CipherSuite: suite, IdempotencyKey: "create"}); err != nil {
		return err
	}
	replaceErr := s.alice.ReplaceConvo(ctx, s.id, successor)
	_, err := s.alice.LeaveConvo(ctx, catbird.LeaveConvo{ConvoID: successor, IdempotencyKey: "leave"})
	return errors.Join(replaceErr, err)
}

func (s *script) removeDevice(ctx context.Context) error {
	devices, err := s.bob.GetDevices(ctx)
	return cmp.Or(err, checkEqual("listed", slices.Contains(devices, catbird.Device{DeviceID: smokeDevice}), true), s.bob.RemoveDevice(ctx, smokeDevice))
}

// block uses an account that does not exist, so that an interrupted run leaves no real one blocked.
func (s *script) block(ctx context.Context) error {
	const nobody = "did:example:catbirdctl-smoke"
	if err := s.bob.BlockAccount(ctx, nobody); errors.Is(err, errMissingToken) { // older token files lack it
		return fmt.Errorf("%w: %w", errOptional, err)
	} else if err != nil {
		return err
	}
	got, err := s.bob.GetBlocks(ctx, conversation.MaxPage, "")
	listed := slices.ContainsFunc(got.Blocks, func(b catbird.Block) bool { return b.DID == nobody })
	return cmp.Or(err, checkEqual("listed", listed, true), s.bob.UnblockAccount(ctx, nobody))
}

func (s *script) create(ctx context.Context) error {
	got, err := s.alice.CreateConvo(ctx, catbird.CreateConvo{
		GroupID: s.id, CipherSuite: suite, IdempotencyKey: "create",
		Metadata: &catbird.Metadata{Name: "smoke test", Description: "may be deleted"},
	})
	if err != nil {
		return err
	}
	return errors.Join(
		checkEqual("id", got.ID, s.id), checkEqual("creator", got.Creator, s.alice.DID()), checkEqual("epoch", got.Epoch, 0),
		checkEqual("members", len(got.Members), 1),
	)
}

func (s *script) checkNotMember(ctx context.Context) error {
	_, err := s.bob.GetEpoch(ctx, s.id)
	return checkRefused(err, conversation.NotMember)
}

func (s *script) addBob(ctx context.Context) error {
	got, err := s.ledger.do(ctx, request{
		op: AddMembers, as: s.alice, dids: []string{s.bob.DID()}, payload: s.add, checkEpoch: true,
		welcome: s.welcome, keyPackages: s.found, groupInfo: s.add,
	})
	return cmp.Or(err, checkEqual("newEpoch", got.epoch, 1))
}

func (s *script) list(ctx context.Context) error {
	got, err := s.bob.GetConvos(ctx, 100, "") // sorted by last activity, newest first
	if err != nil {
		return err
	}
	i := slices.IndexFunc(got.Conversations, func(c catbird.Convo) bool { return c.ID == s.id })
	if i < 0 {
		return fmt.Errorf("it is not among the first %d", len(got.Conversations))
	}
	return errors.Join(checkEqual("epoch", got.Conversations[i].Epoch, 1), checkEqual("members", len(got.Conversations[i].Members), 2))
}

func (s *script) getWelcome(ctx context.Context) error {
	got, err := s.bob.GetWelcome(ctx, s.id)
	if err != nil {
		return err
	}
	return errors.Join(checkBytes("welcome", got.Welcome, s.welcome), checkEqual("epoch", got.Epoch, 1), checkEqual("seq", got.Seq, 1))
}

func (s *script) confirm(ctx context.Context) error {
	confirmed, err := s.bob.ConfirmWelcome(ctx, catbird.ConfirmWelcome{ConvoID: s.id, Success: true})
	if err != nil {
		return err
	}
	return checkEqual("confirmed", confirmed, true)
}

// receive accepts the conversation, opens bob's WebSocket, and sends him a payload that is not stored.
func (s *script) receive(ctx context.Context) error {
	if err := s.bob.AcceptConvo(ctx, s.id); err != nil {
		return err
	}
	events, err := s.bob.OpenEvents(ctx)
	if err != nil {
		return err
	}
	defer events.Close()
	defer context.AfterFunc(ctx, events.Close)()
	for {
		e, err := events.Next()
		if err != nil {
			return err
		}
		switch e.Kind {
		case catbird.EventReady:
			if err := s.alice.SendEphemeral(ctx, s.id, s.keys); err != nil {
				return err
			}
		case catbird.EventEphemeral:
			return errors.Join(checkEqual("sender", e.Sender, s.alice.DID()), checkBytes("payload", e.Payload, s.keys))
		}
	}
}

func (s *script) send(ctx context.Context) (err error) {
	s.first, err = s.ledger.do(ctx, request{op: SendMessage, as: s.alice, payload: s.message, epoch: 1})
	return cmp.Or(err, checkEqual("seq", s.first.seq, 2), checkEqual("epoch", s.first.epoch, 1))
}

func (s *script) sendAgain(ctx context.Context) error {
	key := s.ledger.key(1) // the message is the second change
	got, err := s.alice.SendMessage(ctx, catbird.SendMessage{ConvoID: s.id, Ciphertext: s.message, Epoch: 1, IdempotencyKey: key})
	return cmp.Or(err, checkEqual("messageId", got.MessageID, s.first.id), checkEqual("seq", got.Seq, s.first.seq))
}

// read compares the log with the ledger.
func (s *script) read(ctx context.Context) error {
	got, err := s.bob.GetMessages(ctx, catbird.GetMessages{ConvoID: s.id, SinceSeq: new(int64(0)), KeepUnread: true})
	if err != nil {
		return err
	}
	var log scan
	for i := range got.Messages {
		s.ledger.checkNext(&log, &got.Messages[i])
	}
	s.ledger.finish()
	if _, found := s.ledger.ledger.findings.all(); len(found) > 0 {
		return errors.New(found[0].Text)
	}
	return cmp.Or(checkEqual("lastSeq", got.LastSeq, 2), checkEqual("messageType", got.Messages[1].MessageType, "app"))
}

func (s *script) markRead(ctx context.Context) error {
	unread := func() (int64, error) {
		got, err := s.bob.GetConvosWithoutMembers(ctx, 100, "")
		i := slices.IndexFunc(got.Conversations, func(c catbird.Convo) bool { return c.ID == s.id })
		if err != nil || i < 0 {
			return 0, cmp.Or(err, errors.New("the conversation is not in the list"))
		}
		return got.Conversations[i].UnreadCount, nil
	}
	before, err := unread()
	if err != nil {
		return err
	}
	if err := s.bob.UpdateRead(ctx, s.id, s.first.seq); err != nil {
		return err
	}
	after, err := unread()
	return errors.Join(err, checkEqual("unreadCount before", before, 1), checkEqual("unreadCount after", after, 0))
}

func (s *script) commit(ctx context.Context) error {
	got, err := s.ledger.do(ctx, request{op: Commit, as: s.alice, payload: s.keys, epoch: 1, checkEpoch: true})
	return cmp.Or(err, checkEqual("newEpoch", got.epoch, 2))
}

func (s *script) sendLate(ctx context.Context) error {
	_, err := s.alice.SendMessage(ctx, catbird.SendMessage{ConvoID: s.id, Ciphertext: s.message, Epoch: 1, IdempotencyKey: "late"})
	if err := checkRefused(err, conversation.EpochMismatch); err != nil {
		return err
	}
	var mismatch *catbird.Error
	errors.As(err, &mismatch)
	return errors.Join(checkEqual("currentEpoch", mismatch.CurrentEpoch, 2), checkEqual("commits missed", len(mismatch.Commits), 1))
}

func (s *script) commits(ctx context.Context) error {
	got, err := s.bob.GetCommits(ctx, s.id, 1, nil)
	if err != nil {
		return err
	}
	if len(got.Commits) != 2 {
		return fmt.Errorf("%d commits, want one for each of two epochs", len(got.Commits))
	}
	return errors.Join(
		checkEqual("epoch of the first", got.Commits[0].Epoch, 1), checkBytes("the first", got.Commits[0].CommitData, s.add),
		checkEqual("epoch of the second", got.Commits[1].Epoch, 2), checkBytes("the second", got.Commits[1].CommitData, s.keys),
	)
}

func (s *script) epoch(ctx context.Context) error {
	got, err := s.bob.GetEpoch(ctx, s.id)
	if err != nil {
		return err
	}
	return checkEqual("currentEpoch", got, 2)
}

func (s *script) leave(ctx context.Context) error {
	got, err := s.bob.LeaveConvo(ctx, catbird.LeaveConvo{ConvoID: s.id, IdempotencyKey: "leave"})
	if err != nil {
		return err
	}
	return checkEqual("success", got.Success, true)
}

func (s *script) close(ctx context.Context) error {
	got, err := s.alice.LeaveConvo(ctx, catbird.LeaveConvo{ConvoID: s.id, IdempotencyKey: "leave"})
	if err != nil {
		return err
	}
	return errors.Join(checkEqual("success", got.Success, true), checkEqual("newEpoch", got.NewEpoch, 4))
}

func (s *script) checkClosed(ctx context.Context) error {
	_, err := s.alice.GetEpoch(ctx, s.id)
	return checkRefused(err, conversation.NotMember)
}

func (s *script) endSessions(ctx context.Context) error {
	return errors.Join(s.alice.DeleteSession(ctx), s.bob.DeleteSession(ctx))
}

// checkRefused checks that err is the API error want.
func checkRefused(err error, want conversation.Code) error {
	switch got := catbird.NameOf(err); {
	case err == nil:
		return fmt.Errorf("the request succeeded, want the error %s", want)
	case got != want:
		return fmt.Errorf("want the error %s, got: %w", want, err)
	default:
		return nil
	}
}

func checkEqual[T comparable](what string, got, want T) error {
	if got != want {
		return fmt.Errorf("%s is %v, want %v", what, got, want)
	}
	return nil
}

func checkBytes(what string, got, want []byte) error {
	if !bytes.Equal(got, want) {
		return fmt.Errorf("%s: the %d bytes returned differ from the %d stored", what, len(got), len(want))
	}
	return nil
}
