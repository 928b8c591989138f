package upgrade

import (
	"crypto/ed25519"
	"strings"
	"testing"

	"catbird/test/devicetoken"
	"catbird/test/harness"
)

// The accounts that use what release 0.5 added.
const judy, waiting, refused, latecomer = "did:plc:judy", "did:plc:waiting", "did:plc:refused", "did:plc:latecomer"

var judysKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

// recordLinks stores what release 0.5 added: a device's key and its session, an automatic backup, an invitation link
// with requests, and the right to invite.
func (s features) recordLinks() {
	ctx, client := s.t.Context(), harness.Client(s.t, nil, s.url).As(judy)
	s.do(publishFor(judy, "phone", "judy 1"))
	s.do(post(judy, "createSession", object{"deviceId": "phone", "signatureKey": judysKey.Public()}))
	session := signInByKey(s.t, s.url)

	const text = "part of a backup"
	backup := strings.Repeat("ba", 16)
	part := must(client.UploadToBackup(ctx, backup, strings.NewReader(text), int64(len(text))))
	put := func(revision int, manifest string) exchange {
		return post(judy, "putBackup", object{"backupId": backup, "deviceId": "phone", "revision": revision, "manifest": b64(manifest), "uploadIds": part})
	}
	s.do(put(1, "manifest"))
	s.Files = append(s.Files, file{Caller: judy, ID: part, Text: text})

	link := must(harness.CreateLink(ctx, client))
	ask := func(did string) exchange {
		return post(did, "requestToJoin", object{"creator": judy, "linkKey": encode(link.LinkKey), "signature": encode(link.Request(did).Signature)})
	}
	s.do(ask(waiting))
	s.do(ask(refused))
	s.do(post(judy, "refuseJoinRequest", object{"linkKey": encode(link.LinkKey), "did": refused}))
	must(s.operator.AllowInviting(ctx, judy, true))

	s.Reads = append(s.Reads,
		exchange{Caller: judy, Token: session, Endpoint: "getBackups?backupId=" + backup},
		exchange{Caller: judy, Endpoint: "getLinks"}, exchange{Caller: refused, Endpoint: "getLinks"},
	)
	overreach := post(judy, "removeDevice", object{"deviceId": "laptop"})
	overreach.Token = session
	s.Later = append(s.Later,
		put(1, "another").expect(object{"error": "BackupConflict"}), put(2, "another").expect(object{}),
		ask(latecomer).expect(object{"member": false}), overreach.expect(object{"error": "NotAuthorized"}),
	)
}

// signInByKey returns an access token. The request cannot be recorded, because its token expires.
func signInByKey(t *testing.T, url string) string {
	t.Helper()
	e := post(judy, "createSession", object{"deviceId": "phone"})
	e.Token = devicetoken.Sign(judysKey, judy, "phone", nil)
	return e.succeed(t, url).(object)["accessToken"].(string)
}
