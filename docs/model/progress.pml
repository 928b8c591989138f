/* Another node takes over after a crash.

   A node dies or freezes forever at any instruction, perhaps inside a transaction that locks the conversation's row. Renewals that it has sent may
   still run. Property: another node eventually gets the claim. Each M_* macro removes a safeguard. */
#ifndef TTL
#define TTL 2
#endif
byte claim=1;                           /* 1: the node that dies, 2: the other node */
bit ended, dead, locked;                /* locked: a transaction of the first node locks the row */
bit watching; byte age;
byte underWay=1;                        /* renewals that may still run */

inline renew() { if :: !ended -> watching=0; age=0 :: else fi }

proctype Node() {
  do
  :: d_step { !dead -> renew() }
  :: !dead && !locked -> locked=1;      /* a transaction with several round trips */
     if :: dead -> break :: !dead -> locked=0 fi
  :: dead -> break
  od
}
proctype Death() { dead=1 }
proctype Late() {
  do
  :: d_step { underWay>0 && dead -> underWay--; renew() }
  :: underWay==0 -> break
  od
}
proctype Database() {
  do
#ifndef M_NO_IDLE_TIMEOUT
  :: d_step { dead && locked -> locked=0 }                               /* PostgreSQL ends the idle transaction */
#endif
  :: claim!=1 -> break
  od
}
proctype Tick() {
  do
  :: d_step { watching && age<TTL -> age++ }
  :: ended -> break
  od
}
proctype Other() {
  do
  :: d_step { !ended && !watching -> watching=1; age=0 }
#ifndef M_NOBODY_ENDS
  :: d_step { !ended && watching && age>=TTL -> ended=1 }
#endif
  :: d_step { ended && claim==1 && !locked -> claim=2 }; break
  od
}
init { atomic { run Node(); run Death(); run Late(); run Database(); run Tick(); run Other() } }
ltl taken_over { [] (dead -> <> (claim==2)) }
