/* Two nodes that can only reach each other through the database.

   Node 1 owns the conversation, and both nodes have requests for it all the time. Node 0 requests the release through the database (table
   catbird_wants). claim.pml covers that they never serve the conversation from memory at the same time.

   Node 0 may make the request at any moment. This includes an owner that does not support a request, which is asked without delay.

   Property: requests to both nodes are served infinitely often. Each M_* macro removes a safeguard.

   The reply to a query for release requests can be lost once, and the request with it. The minute for which both nodes serve the conversation
   directly can end at any time, once for each node. */
#ifndef LOSSES
#define LOSSES 1
#endif

byte claim;                             /* 0: null or expired, 1: node 0, 2: node 1 */
bit request0, request1;                 /* release requests to node 0 and node 1 */
bit direct0, direct1;                   /* the node serves the conversation directly, for a minute */
bit back0, back1;                       /* the minute has ended once */
byte lost;
bit served0, served1;                   /* requests served, modulo 2 */

/* A node serves a request through an actor, which claims the conversation, or directly during the minute. */
proctype Node0() {
  bit asked;
  do
  :: d_step { !direct0 && claim!=2 -> claim=1; served0=1-served0; asked=0 }  /* through the actor */
  :: d_step { direct0 && claim==0 -> served0=1-served0; asked=0 }        /* directly, without a claim */
  :: d_step { direct0 && claim==1 -> served0=1-served0; asked=0 }        /* through the actor, because the node still has the claim */
  :: d_step { claim==2 && !asked -> asked=1; request1=1; direct0=1 }     /* owned by the other node: request the release, once for each request */
#ifndef M_ASK_ONCE
  :: d_step { claim==2 && asked -> asked=0 }                             /* the request times out; the next one requests the release again */
#endif
  od
}
proctype Node1() {
  bit asked;
  do
  :: d_step { !direct1 && claim!=1 -> claim=2; served1=1-served1; asked=0 }
  :: d_step { direct1 && claim==0 -> served1=1-served1; asked=0 }
  :: d_step { direct1 && claim==2 -> served1=1-served1; asked=0 }
  :: d_step { claim==1 && !asked -> asked=1; request0=1; direct1=1 }
  :: d_step { claim==1 && asked -> asked=0 }
  od
}
/* A node reads and deletes the release requests, then releases the conversation. */
proctype Wants0() {
  do
  :: d_step { request0 -> request0=0; direct0=1 }; d_step { if :: claim==1 -> claim=0 :: else fi }
  od
}
proctype Wants1() {
  do
#ifdef M_OWNER_STAYS
  :: d_step { request1 -> request1=0 }; d_step { if :: claim==2 -> claim=0 :: else fi }
#else
  :: d_step { request1 -> request1=0; direct1=1 }; d_step { if :: claim==2 -> claim=0 :: else fi }
#endif
  :: d_step { request1 && lost<LOSSES -> request1=0; lost++ }            /* the reply is lost */
  od
}
proctype Minute() {
  do
  :: d_step { direct0 && !back0 -> direct0=0; back0=1 }
  :: d_step { direct1 && !back1 -> direct1=0; back1=1 }
  :: back0 && back1 -> break
  :: true -> break
  od
}
init { atomic { claim=2; run Node0(); run Node1(); run Wants0(); run Wants1(); run Minute() } }
ltl both { []<>(served0==0) && []<>(served0==1) && []<>(served1==0) && []<>(served1==1) }
