package admin

import (
	"context"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/bluesky-social/indigo/atproto/syntax"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/router/moderation"
)

// Moderation contains what the routes for reports and bans need.
type Moderation struct {
	Store interface {
		persistence.Reports
		persistence.Bans
		FindUpload(ctx context.Context, convo, caller, id string) (persistence.Upload, error)
	}
	Gate *moderation.Gate
	// Files is nil if uploads are refused.
	Files blob.Store
	// ResolveHandle returns the verified DID of a handle.
	ResolveHandle func(ctx context.Context, handle syntax.Handle) (string, error)
	// FindHandle returns the handle that a DID declares, and an error unless that is verified.
	FindHandle func(ctx context.Context, did string) (string, error)
}

// ReportsPage is a page of reports without their content, oldest first.
type ReportsPage struct {
	Reports []persistence.Report `json:"reports"`
	Cursor  string               `json:"cursor,omitempty"`
}

// BansPage is a page of bans, ordered by DID.
type BansPage struct {
	Bans   []persistence.Ban `json:"bans"`
	Cursor string            `json:"cursor,omitempty"`
}

// BanChange is the result of banning an account or ending its ban.
type BanChange struct {
	DID    string `json:"did"`
	Banned bool   `json:"banned"`
	// WasBanned is set if a ban has ended.
	WasBanned bool `json:"wasBanned,omitempty"`
	// Warnings says why a restore could undo the change.
	Warnings []string `json:"warnings,omitempty"`
}

// Download is where to GET an encrypted file. A URL that starts with a slash is on the client port.
type Download struct {
	URL  string `json:"url"`
	Size int64  `json:"size"`
}

// remark is the body of requests that record the operator's words.
type remark struct {
	Note string `json:"note"`
}

const (
	moderationPage = 100
	downloadLife   = 5 * time.Minute
)

var reportID = regexp.MustCompile(`^[0-9a-f]{16}$`)

// limited returns a handler that runs f with the time limit of a request.
func limited[T any](f func(context.Context, *http.Request) (T, error)) handler {
	return func(r *http.Request) (int, any, error) {
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
		defer cancel()
		body, err := f(ctx, r)
		return http.StatusOK, body, err
	}
}

// readNote returns the note in a request's body, which may be empty.
func readNote(r *http.Request) (string, error) {
	var body remark
	if err := readOptions(r, &body, "{note: string}"); err != nil {
		return "", err
	}
	if utf8.RuneCountInString(body.Note) > conversation.MaxReportReason || strings.ContainsRune(body.Note, 0) {
		return "", invalid("note: must have at most %d characters, and no NUL", conversation.MaxReportReason)
	}
	return strings.TrimSpace(body.Note), nil
}

func (a *API) getReports(ctx context.Context, r *http.Request) (ReportsPage, error) {
	q := persistence.ReportsQuery{Closed: r.URL.Query().Get("closed") == "true", Limit: moderationPage}
	if cursor := r.URL.Query().Get("cursor"); cursor != "" {
		at, id, _ := strings.Cut(cursor, "-")
		micros, err := strconv.ParseUint(at, 10, 57)
		if err != nil || !reportID.MatchString(id) {
			return ReportsPage{}, invalid("cursor: was not returned by this service")
		}
		q.AfterTime, q.AfterID = time.UnixMicro(int64(micros)), id
	}
	found, err := a.cfg.Moderation.Store.ListReports(ctx, q)
	page := ReportsPage{Reports: append([]persistence.Report{}, found...)}
	if len(found) == q.Limit {
		last := found[q.Limit-1]
		page.Cursor = strconv.FormatInt(last.CreatedAt.UnixMicro(), 10) + "-" + last.ID
	}
	return page, err
}

func (a *API) getReport(ctx context.Context, r *http.Request) (moderation.Report, error) {
	id := strings.ToLower(strings.TrimSpace(r.PathValue("id")))
	if !reportID.MatchString(id) {
		return moderation.Report{}, invalid("the id of a report has 16 hexadecimal digits")
	}
	return moderation.FindReport(ctx, a.cfg.Moderation.Store, id)
}

func (a *API) closeReport(ctx context.Context, r *http.Request) (moderation.Report, error) {
	note, err := readNote(r)
	if err != nil {
		return moderation.Report{}, err
	}
	report, err := a.getReport(ctx, r)
	if err != nil || report.ClosedAt != nil {
		return report, err
	}
	if err := a.cfg.Moderation.Store.CloseReport(ctx, report.ID, note); err != nil {
		return report, err
	}
	a.log.Info("report closed", "report", report.ID)
	return a.getReport(ctx, r)
}

// getReportedFile signs the download of a file that the report keeps, or that the sender or the reporter
// can download. It never returns a URL from the message, which the sender has chosen.
func (a *API) getReportedFile(ctx context.Context, r *http.Request) (Download, error) {
	report, err := a.getReport(ctx, r)
	if err != nil {
		return Download{}, err
	}
	n, err := strconv.Atoi(r.PathValue("number"))
	files := report.AllFiles()
	if err != nil || n < 1 || n > len(files) {
		return Download{}, invalid("the message has no such file: it has %d", len(files))
	}
	m := a.cfg.Moderation
	convo, id, ok := moderation.ParseFileURL(files[n-1].URL)
	if !ok || m.Files == nil {
		return Download{}, conversation.NewError(conversation.UploadNotFound, "the file is not stored on this service")
	}
	upload, err := m.Store.FindKeptUpload(ctx, report.ID, id)
	for _, account := range []string{report.Sender, report.Reporter} {
		if conversation.CodeOf(err) == conversation.UploadNotFound {
			upload, err = m.Store.FindUpload(ctx, convo, account, id)
		}
	}
	if err != nil {
		return Download{}, err
	}
	signed, err := m.Files.SignGet(ctx, persistence.UploadKey(upload.ID), downloadLife)
	return Download{URL: signed, Size: upload.Size}, err
}

func (a *API) getBans(ctx context.Context, r *http.Request) (BansPage, error) {
	cursor := r.URL.Query().Get("cursor")
	if cursor != "" && !conversation.IsValidDID(cursor) {
		return BansPage{}, invalid("cursor: was not returned by this service")
	}
	found, err := a.cfg.Moderation.Store.ListBans(ctx, cursor, moderationPage)
	page := BansPage{Bans: append([]persistence.Ban{}, found...)}
	if len(found) == moderationPage {
		page.Cursor = found[moderationPage-1].Account
	}
	return page, err
}

func (a *API) putBan(ctx context.Context, r *http.Request) (BanChange, error) {
	reason, err := readNote(r)
	if err != nil {
		return BanChange{}, err
	}
	did, err := a.resolveAccount(ctx, r.PathValue("account"))
	if err != nil {
		return BanChange{}, err
	}
	if err := a.cfg.Moderation.Gate.Ban(ctx, did, reason); err != nil {
		return BanChange{}, err
	}
	a.log.Info("account banned", "did", did)
	return BanChange{DID: did, Banned: true, Warnings: a.unrecorded(ctx, did)}, nil
}

func (a *API) deleteBan(ctx context.Context, r *http.Request) (BanChange, error) {
	did, err := a.resolveAccount(ctx, r.PathValue("account"))
	if err != nil {
		return BanChange{}, err
	}
	was, err := a.cfg.Moderation.Gate.Unban(ctx, did)
	if was {
		a.log.Info("account unbanned", "did", did)
	}
	return BanChange{DID: did, WasBanned: was, Warnings: a.unrecorded(ctx, did)}, err
}

func (a *API) unrecorded(ctx context.Context, account string) []string {
	if a.cfg.Unrecorded == nil {
		return nil
	}
	return a.cfg.Unrecorded(ctx, account)
}

// resolveAccount returns the DID of an account that the operator has typed or pasted.
func (a *API) resolveAccount(ctx context.Context, text string) (string, error) {
	account, isDID := conversation.ParseAccount(text)
	if isDID {
		return account, nil
	}
	handle, err := syntax.ParseHandle(account)
	if err != nil {
		return "", invalid("%.100q is not a DID, a handle or the URL of a profile", text)
	}
	did, err := a.cfg.Moderation.ResolveHandle(ctx, handle)
	if err != nil {
		return "", invalid("cannot resolve the handle %s, so check its spelling, or use the account's DID: %v", handle, err)
	}
	return did, nil
}
