package workload

import (
	"context"
	"errors"
	"fmt"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/workload/transcripts"
)

// viewPageSize is less than the number of rows of the recorded groups, so that reading them takes
// several pages.
const viewPageSize = 50

// memberView is a recorded group as one of its current or former members sees it.
type memberView struct {
	*Replay
	*membership
	as  *catbird.Caller
	did string
}

// verify compares everything that the member can read with the log of the group.
func (v *memberView) verify(ctx context.Context, log []catbird.Message) error {
	if err := v.verifyMembership(ctx); err != nil {
		return err
	}
	if v.first == 0 { // never a member
		_, err := v.as.GetMessages(ctx, catbird.GetMessages{ConvoID: v.group.GroupID})
		return errors.Join(v.expectRefusal("getMessages", err, conversation.NotMember), v.verifyWelcome(ctx))
	}
	rows := log[v.first-1 : v.last]
	if err := errors.Join(v.verifyRows(ctx, rows), v.verifyCommits(ctx, rows), v.verifyWelcome(ctx)); err != nil || !v.active {
		return err
	}
	v.unread = 0
	return v.verifyConvo(ctx, rows)
}

// verifyMembership checks the epoch, and the unread count before the member has read the log.
func (v *memberView) verifyMembership(ctx context.Context) error {
	epoch, err := v.as.GetEpoch(ctx, v.group.GroupID)
	if !v.active {
		convo, listErr := findConvo(ctx, v.as, v.group.GroupID)
		v.expect(v.did, "getConvos lists the group", convo != nil, false)
		return errors.Join(v.expectRefusal("getEpoch", err, conversation.NotMember), listErr)
	}
	if err != nil {
		return err
	}
	v.expect(v.did, "getEpoch", epoch, v.epoch)
	return v.verifyUnread(ctx)
}

func (v *memberView) verifyUnread(ctx context.Context) error {
	got, err := v.ledger.awaitUnread(ctx, v.as, v.unread)
	v.expect(v.did, "getConvos: unread count", got, v.unread)
	return err
}

// verifyConvo compares the entry in the list of conversations after the member has read the log.
func (v *memberView) verifyConvo(ctx context.Context, rows []catbird.Message) error {
	if err := v.verifyUnread(ctx); err != nil {
		return err
	}
	convo, err := findConvo(ctx, v.as, v.group.GroupID)
	if err != nil || convo == nil { // verifyUnread has reported that it is missing
		return err
	}
	v.expectConvo(v.did, convo)
	var last *catbird.Message
	for i := range rows {
		if rows[i].MessageType != commitRow {
			last = &rows[i]
		}
	}
	same := last == nil && convo.LastMessageAt == nil || last != nil && convo.LastMessageAt != nil && convo.LastMessageAt.Equal(last.CreatedAt)
	v.expect(v.did, "getConvos: lastMessageAt is the time of the last message", same, true)
	return nil
}

// verifyRows reads the log page by page, and then the newest page. Some members page by seq, the
// others by message id.
func (v *memberView) verifyRows(ctx context.Context, want []catbird.Message) error {
	var got []catbird.Message
	in := catbird.GetMessages{ConvoID: v.group.GroupID, Limit: viewPageSize, SinceSeq: new(int64)}
	for len(got) <= len(want) {
		page, err := v.as.GetMessages(ctx, in)
		if err != nil {
			return err
		}
		v.expect(v.did, "getMessages: lastSeq", page.LastSeq, v.last)
		v.expect(v.did, "getMessages: the page exceeds the limit", len(page.Messages) > viewPageSize, false)
		got = append(got, page.Messages...)
		if len(page.Messages) == 0 || page.Messages[len(page.Messages)-1].Seq >= page.LastSeq {
			break
		}
		newest := &got[len(got)-1]
		if in.SinceSeq = &newest.Seq; v.first%2 == 1 {
			in.SinceSeq, in.SinceMessage = nil, newest.ID
		}
	}
	v.compareRows("getMessages", got, want)
	newest, err := v.as.GetMessages(ctx, catbird.GetMessages{ConvoID: v.group.GroupID, Limit: viewPageSize})
	if err != nil {
		return err
	}
	v.expect(v.did, "getMessages, newest page: lastSeq", newest.LastSeq, v.last)
	v.compareRows("getMessages, newest page", newest.Messages, want[max(0, len(want)-viewPageSize):])
	return nil
}

func (v *memberView) compareRows(what string, got, want []catbird.Message) {
	v.expect(v.did, what+": number of rows", len(got), len(want))
	for i := range min(len(got), len(want)) {
		row := fmt.Sprintf("%s, row %d", what, want[i].Seq)
		v.expectBytes(v.did, row+": payload", got[i].Ciphertext, want[i].Ciphertext)
		v.expect(v.did, row+": createdAt is as for the creator", got[i].CreatedAt.Equal(want[i].CreatedAt), true)
		g, w := got[i], want[i]
		g.Ciphertext, w.Ciphertext, g.CreatedAt = nil, nil, w.CreatedAt
		v.expect(v.did, row, fmt.Sprintf("%+v", g), fmt.Sprintf("%+v", w))
	}
}

// verifyCommits reads three ranges of commits: all, a part, and the empty range after the last one.
func (v *memberView) verifyCommits(ctx context.Context, rows []catbird.Message) error {
	var commits []catbird.Message
	for _, m := range rows {
		if m.MessageType == commitRow {
			commits = append(commits, m)
		}
	}
	type part struct {
		from int64
		to   *int64
		want []catbird.Message
	}
	parts := []part{{want: commits}, {from: v.lastEpoch + 1}}
	if n := len(commits); n > 2 {
		parts = append(parts, part{commits[1].Epoch, &commits[n-2].Epoch, commits[1 : n-1]})
	}
	for _, p := range parts {
		got, err := v.as.GetCommits(ctx, v.group.GroupID, p.from, p.to)
		if err != nil {
			return err
		}
		v.expect(v.did, "getCommits: convoId", got.ConvoID, v.group.GroupID)
		v.expect(v.did, fmt.Sprintf("getCommits from epoch %d: number of commits", p.from), len(got.Commits), len(p.want))
		for i := range min(len(got.Commits), len(p.want)) {
			g, w := &got.Commits[i], &p.want[i]
			what := fmt.Sprintf("getCommits, epoch %d", w.Epoch)
			v.expectBytes(v.did, what, g.CommitData, w.Ciphertext)
			v.expect(v.did, what+": epoch, seq and sender", fmt.Sprint(g.Epoch, g.Seq, g.Sender), fmt.Sprint(w.Epoch, w.Seq, w.Sender))
		}
	}
	return nil
}

// verifyWelcome checks that no welcome is left: new members have confirmed theirs.
func (v *memberView) verifyWelcome(ctx context.Context) error {
	_, err := v.as.GetWelcome(ctx, v.group.GroupID)
	if !v.active && catbird.NameOf(err) == conversation.NotMember {
		return nil
	}
	return v.expectRefusal("getWelcome", err, conversation.WelcomeNotFound)
}

// verifyKeyPackages checks that exactly the unused key packages are left, in the order in which
// they were published.
func (v *memberView) verifyKeyPackages(ctx context.Context, p transcripts.Account) error {
	got, err := v.as.GetKeyPackages(ctx, []string{p.DID}, v.group.CipherSuite)
	if err != nil {
		return err
	}
	listed, err := v.as.ListKeyPackages(ctx)
	if err != nil {
		return err
	}
	var unused []transcripts.KeyPackage
	for _, k := range p.KeyPackages {
		if !v.used[k.SHA256] {
			unused = append(unused, k)
		}
	}
	v.expect(v.did, "listKeyPackages: number of unused key packages", len(listed), len(unused))
	for i := range min(len(listed), len(unused)) {
		v.expect(v.did, "listKeyPackages: hash", listed[i].Hash, unused[i].SHA256)
	}
	offering, missing := []string{p.DID}, []string(nil)
	if len(unused) == 0 {
		offering, missing = missing, offering
	}
	v.expectKeyPackages(v.did, got.KeyPackages, offering)
	v.expectDIDs(v.did, "getKeyPackages: missing", got.Missing, missing)
	return nil
}

// expectRefusal reports a violation unless err is the API error want. It returns other errors.
func (v *memberView) expectRefusal(what string, err error, want conversation.Code) error {
	var refusal *catbird.Error
	if err != nil && !errors.As(err, &refusal) {
		return err
	}
	v.expect(v.did, what, catbird.NameOf(err), want)
	return nil
}
