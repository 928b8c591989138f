package security

import "strings"

// isAboutFiles reports whether checkFiles covers a method. Its convoId is optional.
func isAboutFiles(method string) bool {
	return method == "createUpload" || method == "getDownload" || method == "deleteUpload"
}

// checkFiles checks that strangers and former members can neither upload nor use the uploads of others.
func (e *fixture) checkFiles() {
	e.t.Helper()
	upload := object{"convoId": e.victimConvo, "size": 1, "sha256": strings.Repeat("00", 32), "idempotencyKey": "file"}
	id := e.mustSucceed(alice, "createUpload", upload)["id"]
	file := object{"convoId": e.victimConvo, "id": id}
	for _, did := range []string{mallory, carol} {
		e.mustFail(did, "createUpload", upload, "NotMember")
		e.mustFail(did, "getDownload", file, "UploadNotFound")
		e.mustSucceed(did, "deleteUpload", file)
	}
	if again := e.mustSucceed(alice, "createUpload", upload)["id"]; again != id {
		e.t.Errorf("another account has deleted the upload %v", id)
	}
}
