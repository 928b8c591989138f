/* Changes of several conversations in one transaction.

   There are two conversations and two journals. Each journal has a unit (the changes of an actor) for both conversations, and sends them as one
   batch. The batch locks the rows in the order of their ids, then stores each unit whose base is still the current version. Both units of a
   conversation have the same base, so at most one can be stored. A direct write locks one row, reads and writes. The connection may break before
   the batch arrives or before the reply. If the database refuses a statement, it rolls the transaction back, and each unit is sent alone.

   Properties: at most one change for each version of a conversation; a unit is stored even if the other unit of its batch conflicts; replies are
   correct; no process waits forever (an invalid end state). Each M_* macro removes a safeguard. */
#define NC 2
byte ver[NC];                           /* version in the row; each change increases it */
byte lock[NC];                          /* owner of the row lock; 0: none */
byte poison;                            /* unit of journal 1 that the database refuses, as a bit */
typedef Unit { byte base; bit stored };
typedef Batch { Unit u[NC] };
Batch b[3];                             /* by journal, 1 and 2 */

#ifdef M_UNORDERED
#define NTH(j,k) (j==1 -> k : 1-k)
#else
#define NTH(j,k) k
#endif

/* One transaction with the conversations first to last. res: 1 committed, 2 rolled back, 3 no reply, 4 no connection;
   fit: the units that it stores, as bits. */
inline flight(j, first, last, res, fit) {
  if
  :: k=first;
     do
     :: k<=last -> d_step { lock[NTH(j,k)]==0 -> lock[NTH(j,k)]=j;
#ifdef M_READ_BEFORE_LOCK
          skip
#else
          see[k]=ver[k]
#endif
        }; k++
     :: k>last -> break
     od;
     skip;
     d_step {                           /* later statements: which units have the current version as base */
#ifndef M_READ_BEFORE_LOCK
       see[0]=ver[0]; see[1]=ver[1];
#endif
       fit=0; k=first;
       do
       :: k<=last -> if :: see[k]==b[j].u[k].base -> fit=fit|(1<<k) :: else fi; k++
       :: k>last -> break
       od;
#ifdef M_ALL_OR_NOTHING
       if :: first!=last && fit!=3 -> fit=0 :: else fi;
#endif
       k=0
     };
     if
     :: d_step { j==1 && (fit&poison) -> res=2; fit=0; k=first;          /* refused: rolled back, which releases the locks */
          do :: k<=last -> lock[k]=0; k++ :: k>last -> break od; k=0 }
     :: d_step { !(j==1 && (fit&poison)) -> k=first;
          do :: k<=last -> if :: (fit>>k)&1 -> assert(ver[k]==b[j].u[k].base); ver[k]++; b[j].u[k].stored=1 :: else fi; lock[k]=0; k++
             :: k>last -> break od; k=0 };
        if :: res=1 :: res=3; fit=0 fi  /* the reply arrives or is lost */
     fi
  :: res=3; fit=0                       /* lost before it arrived; the outcome is unknown to the sender */
  :: res=4; fit=0                       /* not sent */
  fi
}

/* The replies to the actors: 1 stored, 2 not stored, 3 unknown. Reply 1 includes refusals that were decided on the state after the unit. They
   are correct only once the unit is stored. */
inline tell(j, i, what) {
  d_step {
    if
    :: what==1 -> assert(b[j].u[i].stored && ver[i]!=b[j].u[i].base)
    :: what==2 -> assert(!b[j].u[i].stored)
    :: else
    fi
  }
}

proctype Journal(byte j) {
  byte k, res, fit, all, i; byte see[NC];
#ifdef M_READ_BEFORE_LOCK
  d_step { see[0]=ver[0]; see[1]=ver[1] };
#endif
#ifdef M_ANSWER_FIRST
  tell(j,0,1); tell(j,1,1);
#endif
  flight(j, 0, 1, res, fit);
  if
  :: res==1 -> tell(j,0,((fit&1) -> 1 : 2)); tell(j,1,((fit>>1) -> 1 : 2));
       d_step { assert((fit&1) || ver[0]!=b[j].u[0].base); assert((fit>>1) || ver[1]!=b[j].u[1].base) }  /* a unit with the current version as base is stored */
  :: res==3 -> tell(j,0,3); tell(j,1,3)
  :: res==4 -> tell(j,0,2); tell(j,1,2)
  :: res==2 -> all=0; i=0;              /* send each unit alone, because the database refused one of them */
       do
       :: i<NC -> flight(j, i, i, res, fit);
          if
          :: res==1 -> all=all|fit; i++
          :: res==2 -> i++
          :: res>=3 -> break
          fi
       :: i==NC -> break
       od;
       if
       :: i==NC -> tell(j,0,((all&1) -> 1 : 2)); tell(j,1,((all>>1) -> 1 : 2))
       :: i<NC && res==3 -> tell(j,0,3); tell(j,1,3)
#ifdef M_PART_IS_NOTHING
       :: i<NC && res==4 -> tell(j,0,2); tell(j,1,2)
#else
       :: i<NC && res==4 -> tell(j,0,(all!=0 -> 3 : 2)); tell(j,1,(all!=0 -> 3 : 2))  /* some units may be stored */
#endif
       fi
  fi
}

/* A direct write: one round trip locks and reads, a second one writes and commits. If the process freezes in between, the database rolls back. */
proctype Direct(byte c) {
  byte seen;
#ifdef M_READ_BEFORE_LOCK
  seen=ver[c]; lock[c]==0 -> lock[c]=3;
#else
  d_step { lock[c]==0 -> lock[c]=3 }; seen=ver[c];
#endif
  if
  :: d_step { assert(ver[c]==seen); ver[c]++; lock[c]=0 }
#ifndef M_NO_IDLE_TIMEOUT
  :: lock[c]=0
#else
  :: true                               /* frozen, and the lock remains */
#endif
  fi
}

init { atomic {
  if :: poison=0 :: poison=1 :: poison=2 fi;
  run Journal(1); run Journal(2); run Direct(0); run Direct(1)
} }
