package admin

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"catbird/router/moderation"
)

// Reports returns a page of the open reports, or with closed of all reports.
func (c *Client) Reports(ctx context.Context, closed bool, cursor string) (p ReportsPage, err error) {
	return p, c.do(ctx, http.MethodGet, "/reports?"+url.Values{"closed": {strconv.FormatBool(closed)}, "cursor": {cursor}}.Encode(), nil, &p)
}

// Report returns a report with its content.
func (c *Client) Report(ctx context.Context, id string) (r moderation.Report, err error) {
	return r, c.do(ctx, http.MethodGet, "/reports/"+segment(id), nil, &r)
}

// CloseReport closes a report. A closed one keeps its first note.
func (c *Client) CloseReport(ctx context.Context, id, note string) (r moderation.Report, err error) {
	return r, c.do(ctx, http.MethodPost, "/reports/"+segment(id)+"/close", remark{note}, &r)
}

// ReportedFile returns where to download a file of a reported message. The first one has the number 1.
func (c *Client) ReportedFile(ctx context.Context, id string, number int) (d Download, err error) {
	return d, c.do(ctx, http.MethodGet, "/reports/"+segment(id)+"/files/"+strconv.Itoa(number), nil, &d)
}

// Bans returns a page of the bans.
func (c *Client) Bans(ctx context.Context, cursor string) (p BansPage, err error) {
	return p, c.do(ctx, http.MethodGet, "/bans?"+url.Values{"cursor": {cursor}}.Encode(), nil, &p)
}

// Ban bans an account; see [conversation.ParseAccount] for its forms.
func (c *Client) Ban(ctx context.Context, account, reason string) (b BanChange, err error) {
	return b, c.do(ctx, http.MethodPut, "/bans/"+segment(account), remark{reason}, &b)
}

// Unban ends the ban of an account.
func (c *Client) Unban(ctx context.Context, account string) (b BanChange, err error) {
	return b, c.do(ctx, http.MethodDelete, "/bans/"+segment(account), nil, &b)
}

// segment returns text as one segment of a path. A space keeps "", "." and ".." from changing the route.
func segment(text string) string {
	if strings.Trim(text, ".") == "" {
		text += " "
	}
	return url.PathEscape(text)
}
