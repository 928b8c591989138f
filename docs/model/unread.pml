/* Unread counts of one member.

   The log has messages of the member, messages of others, and other rows. The conversation's row counts the messages up to a seq. The member's row
   counts how many of them the member has sent, and how many messages of others it has read. Two nodes can update the conversation's row, each under
   its lock. Two requests mark messages as read without that lock: they compute a number from one snapshot and write it at any later time. The member
   leaves and joins again, and old rows are deleted.

   Property: at any time, the counts plus the messages after that seq give the number of messages that others have sent since the member joined or
   marked the conversation as read. Each M_* macro removes a safeguard. */
#ifndef SEQ
#define SEQ 4
#endif
#define OTHERS 0
#define MEMBERS 1
#define NONE 2
byte kind[SEQ+1];                       /* by row */
byte seq, first=1;                      /* the log contains the rows first to seq */
byte folded, messages;                  /* the conversation's row */
byte own, read;                         /* the member's row */
byte sent, seen;                        /* sent: messages of others; seen: those that are not unread */
bit locked;

#define MAX(a,b) ((a)>(b)->(a):(b))
/* Counts the rows of kind k after a up to b. */
inline rows(k,a,b,n) {
  n=0; i=MAX((a)+1,first);
  do :: i<=(b) -> n=n+(kind[i]==k); i++ :: else -> break od;
  i=0
}
/* The number of messages of others up to s, according to the counters. */
inline othersUpTo(s,n) {
  if
  :: s>folded -> rows(OTHERS,folded,s,n); n=messages-own+n
  :: else -> rows(OTHERS,s,folded,n); n=messages-own-n
  fi
}

proctype Append() {
end:
  do
  :: atomic { seq<SEQ && !locked -> seq++; if :: kind[seq]=OTHERS; sent++ :: kind[seq]=MEMBERS fi }
  od
}
proctype Fold() {
  byte i, from, to, n, m;
end:
  do
#ifdef M_READ_BEFORE_LOCK
  :: d_step { from=folded; to=seq }; atomic { !locked -> locked=1 };
#else
  :: atomic { !locked -> locked=1 }; d_step { from=folded; to=seq };
#endif
     d_step {
       rows(OTHERS,from,to,n); rows(MEMBERS,from,to,m);
       messages=messages+n+m; own=own+m; folded=to;
       locked=0; from=0; to=0; n=0; m=0
     }
  od
}
proctype MarkRead() {
  byte i, s, n, known;
#ifdef M_OWN_AFTER_WAIT
  byte before;
#endif
end:
  do
  :: d_step { s<seq -> s++ }
  :: d_step {
       s>0 -> othersUpTo(s,n); rows(OTHERS,s,seq,known); known=sent-known;
#ifdef M_OWN_AFTER_WAIT
       before=own
#endif
     };
     d_step {
#ifdef M_OWN_AFTER_WAIT
       n=n+before-own; before=0;
#endif
#ifdef M_SET_READ
       read=n;
#else
       read=MAX(read,n);
#endif
       seen=MAX(seen,known); s=0; n=0; known=0
     }
  od
}
/* A new member starts without unread messages. */
proctype Join() {
  byte i, n;
end:
  do
  :: atomic { seq<SEQ && !locked -> seq++; kind[seq]=NONE; seen=sent;
       d_step {
#ifndef M_JOIN_AT_ZERO
         othersUpTo(seq,n);
#endif
         read=n; n=0
       }
     }
  od
}
/* Old rows are deleted after they were counted. */
proctype Purge() {
end:
  do
#ifdef M_PURGE_UNCOUNTED
  :: atomic { first<=seq && !locked -> first++ }
#else
  :: atomic { first<=folded && !locked -> first++ }
#endif
  od
}
proctype Monitor() {
  byte i, n;
end:
  do
  :: d_step { rows(OTHERS,folded,seq,n); if :: messages-own-read+n!=sent-seen -> assert(false) :: else fi; n=0 }
  od
}
init { atomic { run Append(); run Fold(); run Fold(); run MarkRead(); run MarkRead(); run Join(); run Purge(); run Monitor() } }
