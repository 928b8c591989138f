// Package rollout decides which share of the conversations the actors of a node serve.
//
// The database stores one share for the cluster, which replaces ACTOR_ROLLOUT_PERCENT. A [Keeper] applies each stored
// share once, so an operator can still change the flags of a single node. Nothing that is stored turns actors on on a
// node that has started with ENABLE_ACTOR_SYSTEM=false.
//
// A rollback is the share 0. It needs no database to take effect: each node that has received it stores it as soon as
// it can, and until then starting nodes get it from that node. If the database loses a rollback, running nodes stay
// off. It ends for all nodes with a command that turns actors on or starts a plan, and for one node when that starts
// with ENABLE_ACTOR_SYSTEM=false.
//
// A plan raises the share in steps. It has no leader: every few seconds, the [Judge] of each node adds its measurements
// to the stored plan, and makes the decision that is due in the same write. rule.go has the statistics.
//
//	running ⇄ paused      both go on measuring, and can end in each way
//	   ├─▶ done           the last step has met the criteria
//	   ├─▶ rolledBack     the actors have failed
//	   └─▶ aborted        an operator has set the share, or has acknowledged rolledBack
package rollout
