package sqlite

const (

	// mayInvite is an SQL condition on the row a of catbird_admissions. It is true if the row's account may invite.
	mayInvite = `EXISTS (SELECT 1 FROM catbird_decisions d WHERE d.account = a.account AND d.subject = 'access' AND d.decided_at = a.may_invite_at)`
)
