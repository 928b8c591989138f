/* A change that is sent several times, because a connection broke.

   The first node sends the change to the owner of the conversation. If the connection breaks, it sends it again, there or to another node. Each copy
   is decided at any later time, even after the client got a response. Meanwhile other members change the epoch, the caller leaves and joins again,
   and the mailbox becomes full and empty. claim.pml covers who owns the conversation.

   With KIND 1, the change requires an epoch and starts the next one. With KIND 2, it only requires that the caller is a member.
   Properties: a refused change has not happened and never will; an acknowledged one has; it happens once. Each M_* macro removes a safeguard. */
#ifndef KIND
#define KIND 1
#endif
#define NEEDED 5
byte epoch=NEEDED; bit member=1, busy;
byte joins, fills;
bit done, toldNo, toldUnknown;
byte first;                             /* response to the first copy */
bit sent;

#ifdef M_NO_LOOKUP
#define THERE false
#else
#define THERE done
#endif
/* Responses of the owner: 1 stored, 2 a final refusal, 3 a refusal that can become a success, 4 the mailbox is full. */
inline decide(ans) {
  if
  :: busy -> ans=4                      /* refused before the lookup */
  :: !busy && THERE -> ans=1            /* its id is in the log */
  :: !busy && !THERE && !member -> ans=3
  :: !busy && !THERE && member && KIND==1 && epoch!=NEEDED -> ans=2
  :: !busy && !THERE && member && (KIND!=1 || epoch==NEEDED) ->
     assert(!toldNo && !done); done=1; ans=1;
     if :: KIND==1 -> epoch++ :: else fi
  fi
}
proctype Others() {
  do
  :: epoch<NEEDED+2 -> epoch++
  :: d_step { joins<2 -> member=!member; joins++ }
  :: d_step { fills<2 -> busy=!busy; fills++ }
  od
}
proctype Copy() { byte a; sent; atomic { decide(a); first=a } }
proctype First() {
  byte a; bit unknown;
  sent=1;
  if
  :: first!=0 -> a=first; goto classify
  :: unknown=1                          /* the connection breaks */
  fi;
again:
  atomic { decide(a) };
classify:
  if
  :: a==1 || a==2 || (!unknown && a==3) -> goto tell
  :: a==4 ->
     if
     :: !unknown -> goto tell
     :: unknown -> goto again           /* retry until the deadline */
     :: unknown -> toldUnknown=1; goto over
     fi
#ifdef M_PASS_REFUSAL
  :: unknown && a==3 -> goto tell
#else
  :: unknown && a==3 -> toldUnknown=1; goto over                         /* 504 OutcomeUnknown */
#endif
  fi;
tell:
  atomic { if :: a==1 -> assert(done) :: else -> toldNo=1; assert(!done) fi };
over:
  skip
}
init { atomic { run Others(); run Copy(); run First() } }
