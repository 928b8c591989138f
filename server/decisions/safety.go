package decisions

import (
	"context"
	"fmt"
	"slices"

	"catbird/persistence"
)

const (
	noPlace  = "there is no place for the record of bans and erasures, so a restore could undo them: set S3_BUCKET, or DATA_DIR to a writable directory"
	inMemory = "the record of bans and erasures is only in the memory of Redis, so a restore could undo them: set S3_BUCKET, or set appendonly to yes in Redis and allow INFO"
)

// Problems says why decisions are not saved, and why saved ones are not applied. It names no account.
func (k *Keeper) Problems() (unsaved, unapplied []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, p := range k.places {
		if p.unapplied > 0 {
			unapplied = append(unapplied, fmt.Sprintf("%s has %d bans or erasures that the database lacks, and their accounts are locked out: %s", p.Name, p.unapplied, p.Remedy))
		}
	}
	if k.failure != nil {
		unapplied = append(unapplied, "the database has lost bans or erasures, and refuses to store them again; the log has the cause")
	}
	return k.unsaved(), unapplied
}

// unsaved returns the first result of Problems. The caller holds the lock.
func (k *Keeper) unsaved() (problems []string) {
	if len(k.places) == 0 && len(k.stored) > 0 && !k.cfg.Optional {
		return []string{noPlace}
	}
	for _, p := range k.places {
		switch {
		case p.failure != nil:
			problems = append(problems, fmt.Sprintf("the record of bans and erasures (%s) cannot be read or written, so a restore could undo them; the log has the cause", p.Name))
		case p.behind && p.refuses != nil && p.refuses():
			problems = append(problems, fmt.Sprintf("the latest bans and erasures are not in %s, because this database does not own the bucket, so a restore could undo them", p.Name))
		case p.volatile && len(k.stored) > 0:
			problems = append(problems, inMemory)
		}
	}
	return slices.Compact(problems) // two places can have one name
}

// Unsaved says why a restore could undo the latest decisions about an account. It returns nothing if every place
// has them, and keeps them.
func (k *Keeper) Unsaved(ctx context.Context, account string) []string {
	if _, err := k.Compare(ctx); err != nil {
		return []string{"cannot check whether the record of bans and erasures has this change: " + err.Error()}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if problems := k.unsaved(); len(problems) > 0 {
		return problems
	}
	for _, subject := range []string{persistence.SubjectBan, persistence.SubjectErasure, persistence.SubjectAccess} {
		d, decided := k.stored[persistence.DecisionKey{Account: account, Subject: subject}]
		for _, p := range k.places {
			if decided && !k.own.lacks(d) && p.Write != nil && p.saved.lacks(d) {
				return []string{fmt.Sprintf("this change is not in %s yet, so a restore could undo it; /health reports if that lasts", p.Name)}
			}
		}
	}
	return nil
}

func (k *Keeper) checkDurable(ctx context.Context, p *place) error {
	if p.durable == nil {
		return nil
	}
	durable, err := p.durable(ctx)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if !durable && !p.volatile {
		k.cfg.Logger.Warn(inMemory)
	}
	p.volatile = !durable
	return nil
}
