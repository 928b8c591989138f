/* Forwarding requests and handing conversations over while the rings of the nodes may disagree forever.

   Node 0 has a request. Any node or none may own the conversation, and each ring may name any node. A node that is called serves the request or
   refuses it immediately; only node 0 retries. Meanwhile nodes hand the conversation over, and claims may remain without an actor.

   Properties: the request is eventually served; hand-offs end (MOVES). With LAPSED, node 1 owns the conversation and has permanently lost the
   database: the request is still served, and never gets an error. Each M_* macro removes a safeguard. */
byte own=2;                             /* owner of the claim; 2: none */
byte w0, w1;                            /* the node that the rings of node 0 and node 1 name */
bit served, told;                       /* told: the client got 503 although node 0 can reach the database */
#define W(n) ((n)==0 -> w0 : w1)
#ifdef M_NO_AGREE
#define GIVES(n) (own==n && W(n)!=n)
#else
#define GIVES(n) (own==n && W(n)!=n && W(1-n)==1-n) /* a node accepts an offer only if its own ring names it */
#endif
#ifdef LAPSED
#define LIVES(n) ((n)==0)
#else
#define LIVES(n) true
#endif

/* The owner releases the conversation. The new owner loads it when it is notified, which may never happen. */
proctype Node(byte n) {
end:
  do
  :: atomic { LIVES(n) && GIVES(n) -> own=2 };
move: if
     :: atomic { own==2 && LIVES(1-n) -> own=1-n }
     :: skip
     fi
  od
}

/* The session of a node that does not renew it eventually ends. */
proctype Watcher() {
end:
#ifdef LAPSED
  own=2
#else
  false
#endif
}

proctype Entry() {
  byte ask; bit here, named;            /* ask: the node to call next, 2: according to the ring; here: serve it on node 0 in any case */
  ask=2;
  do
  :: served || told -> break
  :: else ->
     if
     :: ask==2 && !here && own!=0 && w0==1 -> ask=1; named=0
     :: else
     fi;
     if
     :: ask==1 ->                       /* node 1 responds immediately */
        if
#ifdef LAPSED
#ifdef M_LAPSED_REFUSES
        :: told=1
#else
        :: ask=2; here=1                /* node 1 has no valid session, so it refuses */
#endif
#else
        :: atomic { own==1 -> served=1 }
        :: atomic { own==2 && (named || w1==1) -> own=1; served=1 }      /* it loads the conversation; a node that was named as the owner has to */
        :: atomic { own==2 && !named && w1!=1 -> ask=2;
#ifndef M_RING_STRICT
                    here=1              /* no owner is known, so node 0 must serve */
#endif
           }
        :: atomic { own==0 -> ask=2; here=1 }                            /* node 1 names node 0 */
#endif
        fi
     :: ask==2 ->                       /* serve on node 0, through the actor or directly */
        here=0;
        if
        :: atomic { own!=1 -> own=0; served=1 }
        :: atomic { own==1 -> ask=1; named=1 }                           /* node 1 has the claim */
        fi
     fi
  od
}

init { atomic {
#ifdef LAPSED
  own=1;
#else
  if :: own=0 :: own=1 :: own=2 fi;
#endif
  if :: w0=0 :: w0=1 fi; if :: w1=0 :: w1=1 fi;
  run Node(0); run Node(1); run Watcher(); run Entry()
} }
#ifdef MOVES
ltl moves_end { <>[] (!(Node[1]@move) && !(Node[2]@move)) }
#else
ltl served_at_last { <>(served && !told) }
#endif
