package router

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/mls/mlstest"
	"catbird/router/xrpc"
)

func (e *env) postWithToken(token, name string, body obj) response {
	e.t.Helper()
	text, err := json.Marshal(body)
	if err != nil {
		e.t.Fatal(err)
	}
	return e.callWithToken(token, http.MethodPost, name, string(text))
}

// bodyFor returns a body that the endpoint can decode, or nil if it has no field for a device's id.
func bodyFor(e endpoint, device string) obj {
	body, names := obj{}, false
	for _, f := range xrpc.Fields(e.input, false) {
		switch {
		case strings.Contains(strings.ToLower(f.Name), "deviceid"):
			body[f.Name], names = device, true
		case f.Required && f.Type.Kind() == reflect.Slice:
			body[f.Name] = reflect.MakeSlice(f.Type, 0, 0).Interface()
		case f.Required:
			body[f.Name] = reflect.Zero(f.Type).Interface()
		}
	}
	if !names {
		return nil
	}
	return body
}

func TestNoProcedureLetsAKeyWriteForAnotherDevice(t *testing.T) {
	t.Parallel()
	var tested []string
	e := newEnv(t, nil)
	phone := e.admitDevice("phone")
	for _, endpoint := range endpoints() {
		if endpoint.method != http.MethodPost || endpoint.name == "getUpdates" || bodyFor(endpoint, "") == nil {
			continue
		}
		tested = append(tested, endpoint.name)
		check := func(session, device string, want bool) {
			got := e.postWithToken(session, endpoint.name, bodyFor(endpoint, device))
			if refused := got.body["message"] == errNeedsServiceToken.Message; refused != want {
				t.Errorf("%s for the device %q: got %s", endpoint.name, device, got.raw)
			}
		}
		byKey := e.exchange(phone.token(nil), "phone")
		check(byKey, "laptop", true)
		check(byKey, "", true)
		if endpoint.name != "removeDevice" { // it would end the test's sessions
			check(byKey, "phone", false)
			check(e.exchange(issuer{}.fresh(), "phone"), "laptop", false)
		}
	}
	if !slices.Contains(tested, "putPushSubscription") {
		t.Errorf("tested only %v", tested)
	}
}

func TestAKeyLeavesTheBackupsOfRegisteredDevicesAlone(t *testing.T) {
	t.Parallel()
	e := newEnv(t, limitFiles(1, 1))
	phone, laptop := e.admitDevice("phone"), e.admitDevice("laptop")
	e.postWithToken(e.exchange(phone.token(nil), "phone"), "putBackup", backupBody(1)).want(t, "")
	session, body := e.exchange(laptop.token(nil), "laptop"), backupBody(2)
	body["deviceId"], body["size"], body["sha256"] = "laptop", 1, hashOf("part")
	for _, endpoint := range endpoints() {
		namesBackup := slices.ContainsFunc(xrpc.Fields(endpoint.input, false), func(f xrpc.Field) bool { return f.Name == "backupId" })
		if endpoint.method == http.MethodPost && namesBackup {
			e.postWithToken(session, endpoint.name, body).want(t, conversation.NotAuthorized)
		}
	}
	e.post(bob, "removeDevice", obj{"deviceId": "phone"}).want(t, "")
	e.postWithToken(e.exchange(laptop.token(nil), "laptop"), "deleteBackup", body).want(t, "")
}

func TestAFloodDoesNotStopTheRemovalOfItsDevice(t *testing.T) {
	t.Parallel()
	for _, byKey := range []bool{true, false} {
		t.Run(fmt.Sprint("byKey=", byKey), func(t *testing.T) {
			t.Parallel()
			const burst = 20
			now := time.Now()
			e, subscribe := startCallEnv(t, func(c *Config) {
				c.RateLimit, c.RateBurst, c.Clock = 1, burst, func() time.Time { return now }
			})
			phone, laptop := e.admitDevice("phone"), e.admitDevice("laptop")
			token := issuer{}.fresh()
			if byKey {
				token = phone.token(nil)
			}
			thief := subscribe(e.exchange(token, "phone"))
			for range burst {
				thief.send("")
			}
			if code := thief.call(markCall); code != conversation.RateLimitExceeded {
				t.Errorf("the thief got %q", code)
			}
			e.callWithToken(e.exchange(laptop.token(nil), "laptop"), "GET", "getDevices", "").want(t, "")
			owner := issuer{}.fresh()
			if byKey {
				e.sessionOf(phone).want(t, conversation.RateLimitExceeded)
				owner = e.exchange(owner, "laptop")
			}
			e.postWithToken(owner, "removeDevice", obj{"deviceId": "phone"}).want(t, "")
		})
	}
}

func linkOfDevice(device string) obj {
	body, key := linkBody(), fmt.Appendf(nil, "%32s", device)
	body["linkKey"] = key
	body["record"] = slices.Concat([]byte{1}, mlstest.Vector([]byte(group)), mlstest.Vector(key), make([]byte, 8), mlstest.Vector([]byte(device)))
	return body
}

func TestAThiefCannotHideALinkFromTheRemoval(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	e.postWithToken(e.exchange(e.admitDevice("phone").token(nil), "phone"), "putLink", linkOfDevice("laptop")).want(t, conversation.NotAuthorized)

	createLink(e) // its record names no device
	e.post(alice, "putLink", linkOfDevice("phone")).want(t, "")
	e.post(alice, "putLink", linkOfDevice("laptop")).want(t, "")
	session := e.createSession(alice)
	got := e.postWithToken(session, "removeDevice", obj{"deviceId": "phone", "endLinks": true}).want(t, "")
	left := e.callWithToken(session, "GET", "getLinks", "").want(t, "").list("links")
	if fmt.Sprint(got.body["endedLinks"]) != "["+group+"]" || len(left) != 1 || !strings.HasSuffix(fromBytesObject(t, left[0]["record"]), "laptop") {
		t.Errorf("got %s, and the links %v", got.raw, left)
	}
}

// getUpdates uses POST only because its input is large.
func TestAKeyReadsUpdatesLikeAnyQuery(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	session := e.exchange(e.admitDevice("phone").token(nil), "phone")
	for _, device := range []string{"", "phone", "laptop"} {
		body := obj{}
		if device != "" {
			body["deviceId"] = device
		}
		got := e.postWithToken(session, "getUpdates", body).want(t, "")
		want := e.callWithToken(session, http.MethodGet, "getDeviceState?deviceId="+device, "").want(t, "")
		if fmt.Sprint(got.body["deviceState"]) != fmt.Sprint(want.body) {
			t.Errorf("the state of the device %q is %s, want %s", device, got.raw, want.raw)
		}
	}
}
