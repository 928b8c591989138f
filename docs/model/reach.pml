/* When a node requests the release of a conversation through the database, because it cannot reach the owner.

   It must only do so if the owner is alive, because the session of a dead owner ends soon, and if the owner has been unreachable for DELAY ticks.

   A node cannot determine directly whether the owner is alive. It only observes the counter of the owner's session, perhaps long after it changed.
   A renewal therefore counts only if an observation that began after the owner became unreachable still showed the previous counter.

   Properties (assertions): when the release is requested, the owner has renewed its session since it became unreachable, and DELAY ticks have
   passed. Each M_* macro removes a safeguard. */
#ifndef MANY
#define MANY 4   /* renewals, and observations */
#endif
#define DELAY 2

byte counter;                           /* counter of the owner's session */
bit out, detected, renewed;             /* out: the network is down; detected: the node has detected this; renewed: a renewal has run since then */
byte age;                               /* time since this was detected */
byte seen; bit lookAfter, moved;        /* seen: last observed counter; lookAfter: the last observation began after the detection; moved: result of RenewedSince */
bit requested;

proctype Owner() {                      /* it can die at any time */
  do
  :: d_step { counter<MANY -> counter++; renewed=detected }
  :: break
  od
}
proctype Network() {
end:
  out=1;
  if
  :: d_step { age<DELAY && !requested -> out=0 }
  :: skip
  fi
}
proctype Tick() {
end:
  do
  :: d_step { detected && age<DELAY -> age++ }
  od
}
proctype Observer() {
  byte n, got; bit after;
  do
  :: n<MANY -> d_step { n++; after=detected };                           /* an observation begins */
     got=counter;                       /* the statement runs */
     d_step {                           /* the reply arrives */
       if
#ifdef M_ANY_RENEWAL
       :: got!=seen -> moved=detected
#else
       :: got!=seen -> moved=lookAfter
#endif
       :: else
       fi;
       seen=got; lookAfter=after; got=0; after=0
     }
  :: n==MANY -> break
  od
}
#ifdef M_AT_ONCE
#define LONG true
#else
#define LONG (age>=DELAY)
#endif
proctype Requester() {
end:
  d_step { out -> detected=1; renewed=0; moved=0; lookAfter=0 };
end_waits:
  if
  :: !out                               /* the owner is reachable again */
  :: d_step { out && moved && LONG -> requested=1; assert(renewed); assert(age>=DELAY) }
  fi
}
init { atomic { run Owner(); run Network(); run Tick(); run Observer(); run Requester() } }
