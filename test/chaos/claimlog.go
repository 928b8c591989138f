package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"catbird/test/faults"
)

// claimLogSQL makes the database log every change of a claim or fence, and whether the session of
// the previous owner had ended at that time. The trigger runs under the lock of the conversation's
// row, so the log has the order in which the changes took effect.
const claimLogSQL = `
CREATE TABLE chaos_claims (
	n         bigserial PRIMARY KEY,
	at        timestamptz NOT NULL DEFAULT clock_timestamp(),
	convo_id  text NOT NULL,
	old_claim text NOT NULL,
	new_claim text NOT NULL,
	old_fence bigint NOT NULL,
	new_fence bigint NOT NULL,
	old_ended boolean NOT NULL
);
CREATE FUNCTION chaos_log_claim() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO chaos_claims (convo_id, old_claim, new_claim, old_fence, new_fence, old_ended)
	VALUES (NEW.id, coalesce(OLD.catbird_claim, ''), coalesce(NEW.catbird_claim, ''),
		coalesce(OLD.catbird_fence, 0), coalesce(NEW.catbird_fence, 0),
		NOT EXISTS (SELECT FROM catbird_sessions WHERE id = OLD.catbird_claim AND NOT ended));
	RETURN NULL;
END $$;
CREATE TRIGGER chaos_log_claim AFTER UPDATE ON conversations FOR EACH ROW
	WHEN (OLD.catbird_claim IS DISTINCT FROM NEW.catbird_claim OR OLD.catbird_fence IS DISTINCT FROM NEW.catbird_fence)
	EXECUTE FUNCTION chaos_log_claim();`

// claimChange is a change of a conversation's claim or fence.
type claimChange struct {
	At                 string
	Convo              string
	OldClaim, NewClaim string // sessions; "": none
	OldFence, NewFence int64
	OldEnded           bool // the session of OldClaim had ended, or there was none
}

func (c claimChange) String() string {
	return fmt.Sprintf("%s  %s  claim %q -> %q, fence %d -> %d, the old session had ended: %v",
		c.At, c.Convo, c.OldClaim, c.NewClaim, c.OldFence, c.NewFence, c.OldEnded)
}

// connect connects to the database directly, without the proxies.
func connect(ctx context.Context, c *faults.Cluster) (*pgx.Conn, error) {
	conn, err := pgx.Connect(ctx, c.Postgres.URL())
	if err != nil {
		return nil, fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	return conn, nil
}

// createClaimLog starts the logs of claims and memberships. The tables must exist.
func createClaimLog(ctx context.Context, c *faults.Cluster) error {
	conn, err := connect(ctx, c)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if _, err := conn.Exec(ctx, claimLogSQL+memberLogSQL); err != nil {
		return fmt.Errorf("create the claim log: %w", err)
	}
	return nil
}

func readClaimLog(ctx context.Context, c *faults.Cluster) ([]claimChange, error) {
	conn, err := connect(ctx, c)
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)
	rows, err := conn.Query(ctx, `SELECT at::text, convo_id, old_claim, new_claim, old_fence, new_fence, old_ended FROM chaos_claims ORDER BY n`)
	if err != nil {
		return nil, fmt.Errorf("read the claim log: %w", err)
	}
	changes, err := pgx.CollectRows(rows, pgx.RowToStructByPos[claimChange])
	if err != nil {
		return nil, fmt.Errorf("read the claim log: %w", err)
	}
	return changes, nil
}

// checkClaimLog checks the claim log: a fence never decreases, each owner has a higher one than the
// previous owner, and a claim is only taken from a session that has ended.
func checkClaimLog(changes []claimChange) (found []Finding) {
	last := map[string]claimChange{}
	for _, c := range changes {
		var rules []string
		before, known := last[c.Convo]
		if known && (before.NewFence != c.OldFence || before.NewClaim != c.OldClaim) {
			rules = append(rules, "the claim log of a conversation has no gap")
		}
		if c.NewFence < c.OldFence {
			rules = append(rules, "a fence never decreases")
		}
		if c.NewClaim != "" && c.NewFence == c.OldFence {
			rules = append(rules, "each owner of a conversation has a higher fence than the one before")
		}
		if c.takesFromActiveSession() {
			rules = append(rules, "a claim is only taken from a session that has ended")
		}
		last[c.Convo] = c
		if len(rules) > 0 {
			found = append(found, Finding{Rule: strings.Join(rules, "; "), Convo: c.Convo, Text: before.String() + "\n" + c.String()})
		}
	}
	return found
}

// takesFromActiveSession reports whether the change takes a claim from a session that is still
// active. If the fence stays the same, the owner itself released the claim.
func (c claimChange) takesFromActiveSession() bool {
	taken := c.NewClaim != c.OldClaim && c.NewFence != c.OldFence
	return c.OldClaim != "" && !c.OldEnded && taken
}
