package upgrade

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"catbird/conversation"
	"catbird/mls/mlstest"
	"catbird/router/admin"
	"catbird/test/harness"
)

// The accounts and conversations that use what release 0.3 added.
const (
	frank, grace, heidi = "did:plc:frank", "did:plc:grace", "did:plc:heidi"
	banned, erased      = "did:plc:banned", "did:plc:erased"

	protectedConvo, plainConvo, lonelyConvo = "cc01", "cc02", "cc03"
)

// features sends the requests for what release 0.3 added, and adds them to a recording. Unlike the requests of
// [script], they depend on earlier responses.
type features struct {
	t        *testing.T
	url      string
	operator *admin.Client
	*recording
}

func (s features) record() {
	for _, e := range historyWrites() {
		s.do(e)
	}
	s.transferHistory()
	s.protectedGroup()
	s.plainGroup()
	s.sessions()
	s.addReads()
}

// do sends a request. One with an idempotency key will be retried.
func (s features) do(e exchange) object {
	s.t.Helper()
	response := e.succeed(s.t, s.url).(object)
	if e.Body["idempotencyKey"] != nil {
		s.Writes = append(s.Writes, e)
	}
	return response
}

func (s features) transferHistory() {
	for _, step := range []object{
		{"deviceId": "phone", "key": b64("responder")}, {"deviceId": "tablet", "key": b64("requester")}, {"deviceId": "phone", "archive": b64("archive")},
	} {
		step["requestId"] = strings.Repeat("ab", 32)
		s.do(post(erin, "updateHistoryRequest", step))
	}
}

func encode(b []byte) string { return base64.StdEncoding.EncodeToString(b) }

// protectedGroup ends with a pending proposal, an invitee and a former member, whose leaf remains.
func (s features) protectedGroup() {
	device := map[string]*mlstest.Client{}
	var packages []*mlstest.KeyPackage
	var hashes []object
	for _, did := range []string{frank, grace, heidi, erased} {
		device[did] = mlstest.NewClient(1, did+"#phone", conversation.ExtensionRoles)
		k := device[did].KeyPackage()
		s.do(publishFor(did, "phone", string(k.Message)))
		if did != frank {
			packages, hashes = append(packages, k), append(hashes, keyPackageRef(did, string(k.Message))...)
		}
	}
	only := conversation.OnlyAdmins
	roles := conversation.Roles{Admins: []string{frank}, Add: only, Remove: only, Profile: only}
	c := mlstest.NewGroup(must(hex.DecodeString(protectedConvo)), device[frank]).
		Commit(device[frank], mlstest.Change{Add: packages, Extensions: roles.Extensions()})
	s.do(write(frank, "createConvo", "protected", object{
		"groupId": protectedConvo, "cipherSuite": suite, "initialMembers": []string{grace, heidi, erased}, "commit": encode(c.Message),
		"groupInfo": encode(c.Next.GroupInfo(true)), "welcomeMessage": encode(c.Welcome), "keyPackageHashes": hashes,
	}, nil))
	group := c.Next
	commit := func(did, key string, change mlstest.Change) (exchange, *mlstest.Group) {
		next := group.Commit(device[did], change)
		return write(did, "commit", key, object{
			"convoId": protectedConvo, "commit": encode(next.Message), "groupInfo": encode(next.Next.GroupInfo(false)),
		}, object{"groupInfo": encode(next.Next.GroupInfo(true))}), next.Next
	}
	for _, did := range []string{grace, erased} {
		s.do(post(did, "acceptConvo", object{"convoId": protectedConvo}))
	}
	roles.ProfileHash = bytes.Repeat([]byte{7}, sha256.Size)
	profile, group := commit(frank, "profile", mlstest.Change{Extensions: roles.Extensions()})
	s.do(profile)
	s.do(typed(grace, protectedConvo, 2, "protected", nil))
	typed(erased, protectedConvo, 2, "erased before the release stopped", nil).succeed(s.t, s.url)
	update := group.Propose(device[grace], group.Update(device[grace]))
	s.do(write(grace, "sendMessage", "proposal", object{"convoId": protectedConvo, "epoch": 2, "ciphertext": encode(update.Message)}, nil))

	removal := []*mlstest.Client{device[erased]}
	roles.Admins = []string{frank, grace}
	usurp, _ := commit(grace, "usurp", mlstest.Change{Remove: removal, Extensions: roles.Extensions()})
	promote, _ := commit(frank, "promote", mlstest.Change{Remove: removal, Extensions: roles.Extensions(), Proposals: []*mlstest.Proposal{update}})
	s.Later = append(s.Later,
		usurp.expect(object{"error": "NotAuthorized"}),
		promote.expect(object{"newEpoch": 3}),
		typed(heidi, protectedConvo, 3, "too early", nil).expect(object{"error": "NotAccepted"}),
		post(heidi, "acceptConvo", object{"convoId": protectedConvo}).expect(object{}),
		typed(heidi, protectedConvo, 3, "accepted", nil).expect(object{"seq": 7}),
		exchange{Caller: heidi, Endpoint: "getMembers?convoId=" + protectedConvo}.expect(object{"members": []object{
			{"did": frank, "admin": true}, {"did": grace, "admin": true}, {"did": heidi, "accepted": true},
		}}),
	)
}

// content returns a typed message with a text, and a file for each upload.
func content(sender, convo, text string, uploads []string) []byte {
	part := []any{1, "", 1, "text/plain;charset=utf-8", []byte(text)}
	for _, id := range uploads {
		file := []any{6, "", 2, "image/png", "catbird:" + convo + "/" + id, 0, 1, 1, make([]byte, 16), make([]byte, 12), []byte{}, 1, make([]byte, 32), "", "cat.png"}
		part = []any{1, "", 3, 1, []any{part, file}}
	}
	salt := sha256.Sum256([]byte(text))
	encoder := must(cbor.CoreDetEncOptions().EncMode())
	return must(encoder.Marshal([]any{salt[:16], nil, []byte{}, nil, nil, map[int]string{1: sender, 2: "catbird:" + convo}, part}))
}

// typed returns a request that sends a PrivateMessage with the report tag of its [content].
func typed(sender, convo string, epoch uint64, text string, uploads []string) exchange {
	revealed := content(sender, convo, text, uploads)
	tag := hmac.New(sha256.New, revealed[2:18])
	tag.Write(revealed)
	ciphertext := slices.Concat([]byte{0, 1, 0, 2}, mlstest.Vector(must(hex.DecodeString(convo))), binary.BigEndian.AppendUint64(nil, epoch),
		[]byte{1}, mlstest.Vector([]byte{8, sha256.Size}, tag.Sum(nil)), mlstest.Vector([]byte("sender")), mlstest.Vector([]byte(text)))
	return write(sender, "sendMessage", text, object{"convoId": convo, "epoch": epoch, "ciphertext": encode(ciphertext), "attachments": uploads}, nil)
}

func (s features) upload(did, convo, text string) []string {
	id := must(harness.Client(s.t, nil, s.url).As(did).Upload(s.t.Context(), convo, strings.NewReader(text), int64(len(text))))
	return []string{id}
}

// plainGroup has every kind of message and file, two reports, and the accounts to ban and to erase.
func (s features) plainGroup() {
	s.do(write(frank, "createConvo", "plain", object{"groupId": plainConvo, "cipherSuite": suite, "initialMembers": []string{grace, banned, erased}}, nil))
	send := func(did, text string, uploads []string, options object) any {
		e := typed(did, plainConvo, 0, text, uploads)
		for name, value := range options {
			e.Body[name], e.Conflict = value, object{name: nil}
		}
		if did == banned || did == erased { // these accounts cannot retry later, so their requests are not recorded
			return e.succeed(s.t, s.url).(object)["seq"]
		}
		return s.do(e)["seq"]
	}
	report := func(seq any, text string, uploads []string) exchange {
		return post(grace, "reportMessage", object{"convoId": plainConvo, "seq": seq, "content": encode(content(banned, plainConvo, text, uploads)), "reason": "spam"})
	}
	send(frank, "disappeared", nil, object{"expiresIn": 1})
	s.Writes[len(s.Writes)-1].Conflict = nil // the release's cleanup may leave only a tombstone, which has nothing to compare
	harness.Await(s.t, "the message to disappear", func() bool {
		return exchange{Caller: frank, Endpoint: "getMessages?deleted=true&convoId=" + plainConvo}.succeed(s.t, s.url).(object)["deleted"] != nil
	})
	send(frank, "disappearing", nil, object{"expiresIn": 86400})
	send(frank, "silent", nil, object{"silent": true})
	deleted := send(frank, "deleted", nil, nil)

	photo, evidence, erasedFile := s.upload(frank, plainConvo, "photo"), s.upload(banned, plainConvo, "evidence"), s.upload(erased, plainConvo, "erased")
	unsent, private := s.upload(frank, plainConvo, "unsent"), s.upload(frank, "", "private")
	photoSeq := send(frank, "photo", photo, nil)
	send(erased, "erased after the upgrade", erasedFile, nil)
	s.Files = []file{
		{Caller: grace, Convo: plainConvo, ID: photo[0], Text: "photo"},
		{Caller: grace, Convo: plainConvo, ID: evidence[0], Text: "evidence"},
		{Caller: frank, Convo: plainConvo, ID: unsent[0], Text: "unsent"},
		{Caller: frank, ID: private[0], Text: "private"},
		{Caller: grace, Convo: plainConvo, ID: erasedFile[0]},
	}

	open := s.do(report(send(banned, "open", evidence, nil), "open", evidence))["reportId"].(string)
	closed := s.do(report(send(banned, "closed", nil, nil), "closed", nil))["reportId"].(string)
	unreported := send(banned, "unreported", nil, nil)
	s.do(post(frank, "deleteMessages", object{"convoId": plainConvo, "seqs": []any{deleted, unreported}}))
	must(s.operator.CloseReport(s.t.Context(), closed, "sender banned"))
	must(s.operator.Ban(s.t.Context(), banned, "spam"))
	for _, path := range []string{"/bans", "/reports", "/reports?closed=true", "/reports/" + open, "/reports/" + closed, "/exports/" + erased} {
		s.Admin = append(s.Admin, exchange{Endpoint: path})
	}

	post(erased, "createConvo", object{"groupId": lonelyConvo, "cipherSuite": suite}).succeed(s.t, s.url)
	s.do(post(erased, "blockAccount", object{"did": banned}))
	s.Erasing = erased

	download := func(id string) exchange {
		return exchange{Caller: grace, Endpoint: "getDownload?convoId=" + plainConvo + "&id=" + id}
	}
	s.Later = append(s.Later,
		report(unreported, "unreported", nil).expect(object{}), // the tombstone has kept its tag
		download(unsent[0]).expect(object{"error": "UploadNotFound"}),
		typed(frank, plainConvo, 0, "sent later", unsent).expect(object{}),
		download(unsent[0]).expect(object{"size": len("unsent")}),
		post(frank, "deleteMessages", object{"convoId": plainConvo, "seqs": []any{photoSeq}}).expect(object{}),
		download(photo[0]).expect(object{"error": "UploadNotFound"}),
		post(erin, "createConvo", object{"groupId": "cc04", "cipherSuite": suite, "direct": true, "initialMembers": []string{bob}}).
			expect(object{"error": "DirectConvoExists"}),
		post(erased, "createConvo", object{"groupId": "cc05", "cipherSuite": suite}).expect(object{"creator": erased}),
	)
}

// sessions reads with one access token that is valid, and one that was revoked.
func (s features) sessions() {
	for _, did := range []string{grace, heidi} {
		token := s.do(post(did, "createSession", object{"deviceId": "phone"}))["accessToken"].(string)
		s.Reads = append(s.Reads, exchange{Caller: did, Token: token, Endpoint: "getDevices"})
	}
	s.do(post(heidi, "deleteSession", object{}))
}

func (s features) addReads() {
	add := func(did string, queries ...string) {
		for _, q := range queries {
			s.Reads = append(s.Reads, exchange{Caller: did, Endpoint: q})
		}
	}
	for _, did := range []string{erin, frank, grace, heidi, banned} {
		add(did, "getConvos", "exportAccount?limit=100")
	}
	add(carol, "getBlocks")
	add(erin, "getBlocks", "getHistoryRequests", "getDirect?did="+bob, "getDevices?deviceId=stolen", "getWelcomes?former=true&deviceId=tablet",
		"getMessages?markRead=false&convoId=aa05")
	add(dave, fmt.Sprintf("getReachable?dids=%s&dids=%s&dids=%s", erin, frank, erased))
	add(heidi, "getWelcome?deviceId=phone&convoId="+protectedConvo, "getMessages?convoId="+protectedConvo)
	add(grace, "getGroupInfo?convoId="+protectedConvo, "getCommits?fromEpoch=1&convoId="+protectedConvo)
	for _, convo := range []string{protectedConvo, plainConvo} {
		add(grace, "getMembers?convoId="+convo, "getMessages?markRead=false&deleted=true&convoId="+convo)
	}
	add(erased, "getEpoch?convoId="+lonelyConvo)
}
