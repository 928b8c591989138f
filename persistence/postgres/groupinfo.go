package postgres

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	upsertGroupInfoSQL = `
INSERT INTO catbird_group_infos (convo_id, epoch, data) SELECT c.id, c.current_epoch, $2 FROM conversations c WHERE c.id = $1 AND ` + convoWritten + `
ON CONFLICT (convo_id) DO UPDATE SET epoch = excluded.epoch, data = excluded.data`

	groupInfoSQL = `
SELECT m.member_did IS NOT NULL, ` + memberLocked + `, coalesce(i.epoch, 0), i.data, c.catbird_protected IS TRUE, g.tree
FROM conversations c
LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = $2 AND m.left_at IS NULL
LEFT JOIN catbird_group_infos i ON i.convo_id = m.convo_id AND i.epoch = ` + currentEpoch + `
LEFT JOIN catbird_groups g ON g.convo_id = i.convo_id AND g.epoch = i.epoch
WHERE c.id = $1`
)

// GroupInfo returns the GroupInfo of the current epoch to an active member.
func (s *Store) GroupInfo(ctx context.Context, convo, caller string) (persistence.GroupInfo, error) {
	rows, err := selectAll[struct {
		Member, Locked bool
		persistence.GroupInfo
	}](ctx, s, "read a GroupInfo", reads, groupInfoSQL, convo, caller)
	switch {
	case err != nil:
		return persistence.GroupInfo{}, err
	case len(rows) == 0:
		return persistence.GroupInfo{}, convoNotFound()
	case !rows[0].Member:
		return persistence.GroupInfo{}, notMember()
	case rows[0].Locked:
		return persistence.GroupInfo{}, conversation.ErrNotAccepted
	case rows[0].Data == nil:
		return persistence.GroupInfo{}, persistence.ErrNoGroupInfo
	}
	return rows[0].GroupInfo, nil
}
