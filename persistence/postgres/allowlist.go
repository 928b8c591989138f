package postgres

const (

	// mayInvite is an SQL condition on the row a of catbird_admissions. It is true if the row's account may invite.
	mayInvite = `(SELECT d.decided_at = a.may_invite_at FROM catbird_decisions d WHERE d.account = a.account AND d.subject = 'access') IS TRUE`
)
