/* Which node may serve a conversation from memory: sessions, the claim and its fence, appends and direct writes.

   There are two nodes with actors. Node 0 can fail at every instruction; node 1 does the same in larger steps. Direct writes and reads of the
   database can happen at any time. Redis and the ring are not modeled: any node can try to claim at any time, which covers all their behavior.

   Tick can run while another process does not, which models a frozen process. Time is modeled as countdowns, so runs can be infinite. Statements
   whose sender has given up (zA, zR, zC) run at any later time, or never.

   Node 0 can also peek: it reads the state without a claim, and claims with its first append. For node 1, that would be a claim and an append.

   Bounds: EMAX commits, MMAX changes of members that change neither epoch nor seq, FMAX fences. With LAPSE, the session of node 1 can also end,
   after which node 1 stops. With PROMPT, statements whose sender has given up never run. CLAIM_FIRST leaves out peeks, which multiply the
   states by four. Each M_* macro removes a safeguard. */
#ifndef T
#define T 1      /* memory is trusted for T after a renewal was sent */
#endif
#ifndef TTL
#define TTL 1    /* a session ends if its counter has not changed for TTL */
#endif
#ifndef EMAX
#define EMAX 2
#endif
#ifndef MMAX
#define MMAX 1
#endif
#ifndef FMAX
#define FMAX 3
#endif
#define MAX(a,b) ((a)>(b)->(a):(b))
#ifdef LAPSE
#define NS 3
#else
#define NS 2     /* number of sessions that can end */
#endif
#define COARSE(n) (n==1)
#ifdef CLAIM_FIRST
#define PEEKS(n) false
#else
#define PEEKS(n) (!COARSE(n))
#endif
#ifdef PROMPT
#define MAYBELATE(n) false
#else
#define MAYBELATE(n) (!COARSE(n))
#endif

byte dbEpoch, dbMem, dbFence, claim;    /* the conversation's row; claim is a session, or 0 for null */
bit ended[4];                           /* by session: 1 and 2 belong to node 0, 3 to node 1 */
bit watching[4]; byte obsAge[4];        /* another node has observed the current counter, and how long ago */
byte trust[4];                          /* how long state that was loaded under the session is still trusted */
byte gain[2];                           /* how long the renewal in progress would extend the trust */
byte cur[2]; bit used2;                 /* session of each node; 0: none */
typedef Snap { bit v; byte e; byte m; byte f; byte s; bit silent };
Snap sn[2];                             /* snapshots in memory; v: valid */
bit zA[2]; byte zAe[2]; byte zAm[2]; byte zAf[2];
bit zAleave[2]; byte zAs[2];            /* the late append only removes a member; it claims for this session */
bit zR[2]; byte zRs[2]; byte zRf[2];
bit zC[2]; byte zCs[2];

#ifdef M_RENEW_IGNORES_END
#define OVER(s) false
#else
#define OVER(s) (ended[s])
#endif
#define FREE (claim==0 || ended[claim])
#define CLAIMABLE(s) (!ended[s] && (FREE || claim==(s)))
#ifdef M_DIRECT_IGNORES_CLAIM
#define WRITABLE true
#else
#define WRITABLE FREE
#endif
#ifdef M_APPEND_NOFENCE
#define FITS(e_,f_) (dbEpoch==e_)
#else
#define FITS(e_,f_) (dbEpoch==e_ && dbFence==f_)
#endif
#ifdef M_RELEASE_NOFENCE
#define MINE(s_,f_) (claim==s_)
#else
#define MINE(s_,f_) (claim==s_ && dbFence==f_)
#endif

/* A batch is only stored if it was decided on the current state, members included. */
inline execAppend(e_, m_, f_, ok_) {
  if
  :: FITS(e_,f_) && dbEpoch<EMAX -> assert(dbMem==m_); dbEpoch++; ok_=1
  :: else -> ok_=0
  fi
}
/* An append that changes neither epoch nor seq. */
inline execLeave(e_, m_, f_) { if :: FITS(e_,f_) && dbMem<MMAX -> assert(dbMem==m_); dbMem++ :: else fi }

#ifdef M_PEEK_IGNORES_CLAIM
#define PEEKABLE(s) true
#else
#define PEEKABLE(s) (FREE || claim==(s))
#endif
#ifdef M_PEEK_NOREV
#define SAMEREV(e_,m_) true
#else
#define SAMEREV(e_,m_) (dbEpoch+dbMem==e_+m_)  /* every write raises the revision */
#endif
#ifdef M_PEEK_NOFENCE
#define SAMEFENCE(f_) true
#else
#define SAMEFENCE(f_) (dbFence==f_)
#endif
#ifdef M_PEEK_NOBUMP
#define BUMP 0
#else
#define BUMP 1
#endif
/* An append that claims. It checks neither the claim nor any session: whoever has claimed since the peek has raised the fence. */
inline execClaimingAppend(s_, e_, m_, f_, ok_) {
  if
  :: dbEpoch==e_ && SAMEFENCE(f_) && SAMEREV(e_,m_) && dbFence<FMAX -> assert(dbMem==m_); dbEpoch++; dbFence=dbFence+BUMP; claim=s_; ok_=1
  :: else -> ok_=0
  fi
}
inline execRelease(s_, f_) { if :: MINE(s_,f_) -> claim=0 :: else fi }
inline execClaim(s_, g_, e_, m_, f_) {
  if
  :: CLAIMABLE(s_) && dbFence<FMAX ->
#ifdef M_RELOAD_NOBUMP
     if :: claim==s_ :: else -> dbFence++ fi;
#else
     dbFence++;
#endif
     claim=s_; e_=dbEpoch; m_=dbMem; f_=dbFence; g_=1
  :: else -> g_=0
  fi
}
/* Every direct write clears the claim and raises the fence. */
inline voidClaim() {
#ifndef M_DIRECT_KEEPS_FENCE
  dbFence++;
#endif
  claim=0
}
inline publish(n_, e_, m_, f_, s_) { sn[n_].e=e_; sn[n_].m=m_; sn[n_].f=f_; sn[n_].s=s_; sn[n_].silent=0; sn[n_].v=1 }
inline drop(n_) { sn[n_].v=0; sn[n_].silent=0; sn[n_].e=0; sn[n_].m=0; sn[n_].f=0; sn[n_].s=0 }

proctype Tick() {
  byte i;
  do
  :: d_step {
      i=1;
      do :: i<=NS -> if :: trust[i]>0 -> trust[i]-- :: else fi;
                     if :: watching[i] && obsAge[i]<TTL -> obsAge[i]++ :: else fi; i++
         :: else -> break od;
      if :: gain[0]>0 -> gain[0]-- :: else fi; if :: gain[1]>0 -> gain[1]-- :: else fi;
      i=0 }
  od
}

#ifdef M_MARK_UNCOND
#define MOVED(s)
#else
#define MOVED(s) watching[s]=0; obsAge[s]=0 /* the counter has changed since it was observed */
#endif
#ifdef M_DEADLINE_FROM_RECEIPT
#define GAIN(n) T
#else
#define GAIN(n) gain[n]
#endif
proctype SessionManager(byte n) {
  byte s; bit ok;
  do
  :: d_step { COARSE(n) && cur[n]!=0 -> if :: OVER(cur[n]) -> cur[n]=0 :: else -> trust[cur[n]]=T; MOVED(cur[n]) fi }
  :: d_step { !COARSE(n) && cur[n]!=0 -> s=cur[n]; gain[n]=T };          /* a renewal is sent */
     if
     :: d_step { ok=!OVER(s); if :: ok -> MOVED(s) :: else fi };         /* it runs */
        if
        :: ok -> d_step { if :: cur[n]==s -> trust[s]=MAX(trust[s],GAIN(n)) :: else fi; s=0; ok=0; gain[n]=0 }
        :: !ok -> d_step { if :: cur[n]==s -> cur[n]=0 :: else fi; s=0; gain[n]=0 }
        :: d_step { ok -> s=0; ok=0; gain[n]=0 }                         /* the reply is lost */
        fi
     :: d_step { s=0; gain[n]=0 }       /* it never runs */
     fi
  :: d_step { n==0 && cur[n]==0 && !used2 -> s=2; used2=1; gain[n]=T };  /* a new session */
     d_step { cur[n]=s; trust[s]=gain[n]; s=0; gain[n]=0 }
  od
}

proctype Watcher() {
  byte s;
  do
  :: atomic { select(s: 1 .. NS); (!ended[s] && (s!=2||used2)) -> d_step { watching[s]=1; obsAge[s]=0; s=0 } }
  :: atomic { select(s: 1 .. NS); (watching[s] && !ended[s] && obsAge[s]>=TTL) -> d_step { ended[s]=1; watching[s]=0; obsAge[s]=0; s=0 } }
  od
}

proctype Actor(byte n) {
  byte e,m,f,s; bit g;
  do
  :: d_step { COARSE(n) && !sn[n].v && cur[n]!=0 -> s=cur[n]; execClaim(s,g,e,m,f);
        if :: g -> publish(n,e,m,f,s) :: else fi; e=0;m=0;f=0;s=0;g=0 }
  :: d_step { !COARSE(n) && !sn[n].v && cur[n]!=0 -> s=cur[n] };         /* load the state with a claim */
     if
     :: d_step { execClaim(s,g,e,m,f) };
        if :: g -> d_step { publish(n,e,m,f,s); e=0;m=0;f=0;s=0;g=0 }
           :: d_step { e=0;m=0;f=0;s=0;g=0 }                             /* refused, or the reply is lost and the claim remains */
        fi
     :: d_step { MAYBELATE(n) && !zC[n] -> zC[n]=1; zCs[n]=s; s=0 }
     fi
  :: d_step { PEEKS(n) && !sn[n].v && cur[n]!=0 && PEEKABLE(cur[n]) && dbEpoch<EMAX && dbFence<FMAX ->  /* peek */
        s=cur[n]; e=dbEpoch; m=dbMem; f=dbFence;
#ifdef M_PEEK_SERVES
        publish(n,e,m,f,s)
#endif
     };
     if
     :: d_step { execClaimingAppend(s,e,m,f,g); if :: g -> e++; f=f+BUMP :: else -> e=0;m=0;f=0;s=0 fi };
        if :: g -> d_step { publish(n,e,m,f,s); e=0;m=0;f=0;s=0;g=0 }
           :: d_step { e=0;m=0;f=0;s=0;g=0 }                             /* a conflict, or the reply is lost and the claim remains */
        fi
     :: d_step { MAYBELATE(n) && !zA[n] -> zA[n]=1; zAs[n]=s; zAe[n]=e; zAm[n]=m; zAf[n]=f; e=0;m=0;f=0;s=0 }
     fi
  :: d_step { PEEKS(n) && MAYBELATE(n) && sn[n].v && !sn[n].silent && !zA[n] && dbMem<MMAX ->  /* a member leaves, and the append gets no reply */
        zA[n]=1; zAleave[n]=1; zAe[n]=sn[n].e; zAm[n]=sn[n].m; zAf[n]=sn[n].f; drop(n) }
  :: d_step { sn[n].v && !sn[n].silent && dbEpoch<EMAX ->                /* append */
        e=sn[n].e; m=sn[n].m; f=sn[n].f;
#ifndef M_NO_PENDING
        sn[n].silent=1
#endif
     };
     if
     :: d_step { execAppend(e,m,f,g) };
        if :: g -> d_step { sn[n].e=e+1; sn[n].silent=0; e=0;m=0;f=0;g=0 }
           :: !g -> d_step { drop(n); e=0;m=0;f=0 }
        fi
     :: d_step { sn[n].silent=0; e=0;m=0;f=0 }                           /* not sent, so the state is still valid */
     :: d_step { MAYBELATE(n) && !zA[n] -> zA[n]=1; zAe[n]=e; zAm[n]=m; zAf[n]=f; e=0;m=0;f=0;  /* no reply */
#ifdef M_UNKNOWN_GOES_ON
        sn[n].silent=0
#else
        drop(n)
#endif
        }
     fi
  :: d_step { sn[n].v && !sn[n].silent && sn[n].s!=cur[n] -> drop(n) }   /* the session has ended */
#ifdef M_RELEASE_BEFORE_DROP
  :: d_step { sn[n].v && !sn[n].silent -> f=sn[n].f; s=sn[n].s; execRelease(s,f) }; d_step { drop(n); f=0; s=0 }
#else
  :: d_step { sn[n].v && !sn[n].silent -> f=sn[n].f; s=sn[n].s; drop(n) };  /* release: idle, handoff, requested by another node, or actors turned off */
     if :: d_step { execRelease(s,f); f=0; s=0 } :: d_step { f=0; s=0 }
        :: d_step { MAYBELATE(n) && !zR[n] -> zR[n]=1; zRs[n]=s; zRf[n]=f; f=0; s=0 }
     fi
#endif
#ifdef M_END_FIRST
  :: d_step { n==0 && cur[n]!=0 -> s=cur[n]; ended[s]=1; watching[s]=0; obsAge[s]=0 }; d_step { drop(n); trust[s]=0; cur[n]=0; s=0 }
#else
  :: d_step { n==0 && !sn[n].v && cur[n]!=0 -> s=cur[n]; trust[s]=0; cur[n]=0 };  /* graceful shutdown: drop the memory before ending the session */
     d_step { ended[s]=1; watching[s]=0; obsAge[s]=0; s=0 }
#endif
  od
}

/* Statements whose sender has given up. */
proctype Late(byte n) {
  byte e,m,f; bit g;
  do
  :: d_step { zA[n] ->
        if :: zAleave[n] -> execLeave(zAe[n],zAm[n],zAf[n])
           :: zAs[n]!=0 -> execClaimingAppend(zAs[n],zAe[n],zAm[n],zAf[n],g)
           :: else -> execAppend(zAe[n],zAm[n],zAf[n],g)
        fi;
        zA[n]=0; zAleave[n]=0; zAs[n]=0; zAe[n]=0; zAm[n]=0; zAf[n]=0; g=0 }
  :: d_step { zR[n] -> execRelease(zRs[n],zRf[n]); zR[n]=0; zRs[n]=0; zRf[n]=0 }
  :: d_step { zC[n] -> execClaim(zCs[n],g,e,m,f); zC[n]=0; zCs[n]=0; g=0; e=0; m=0; f=0 }
  od
}

proctype Direct() {
  do
  :: d_step { WRITABLE && dbEpoch<EMAX && dbFence<FMAX -> dbEpoch++; voidClaim() }
  :: d_step { WRITABLE && dbMem<MMAX && dbFence<FMAX -> dbMem++; voidClaim() }  /* a member leaves without a commit */
  od
}

#ifdef M_CUR_SESSION
#define TRUSTED(n) (cur[n]!=0 && trust[cur[n]]>0)
#else
#define TRUSTED(n) (trust[s]>0)
#endif
#ifdef M_NO_PENDING
#define STALE(n) (sn[n].v && (sn[n].e!=dbEpoch || sn[n].m!=dbMem))
#else
#define STALE(n) (sn[n].v && !sn[n].silent && (sn[n].e!=dbEpoch || sn[n].m!=dbMem))
#endif
/* Another client may have just read the database, so a reader must not get an older state. In the worst case, the read starts when it loads
   the snapshot. If the snapshot is stale, the check of the session that follows must fail. */
proctype Reader(byte n) {
  byte s;
  do
#ifdef M_CHECK_FIRST
  :: d_step { sn[n].v -> s=sn[n].s };
     if :: TRUSTED(n) -> if :: d_step { STALE(n) -> assert(false) } :: d_step { !STALE(n) -> s=0 } fi :: else -> s=0 fi
#else
  :: d_step { STALE(n) -> s=sn[n].s }; d_step { assert(!TRUSTED(n)); s=0 }
#endif
  od
}

/* At most one node serves from memory, and its memory matches the database. */
#define SERVES(n) (sn[n].v && trust[sn[n].s]>0)
#define LAGS(n) (SERVES(n) && !sn[n].silent && (sn[n].e!=dbEpoch || sn[n].m!=dbMem))
proctype Monitor() {
  do
  :: d_step { SERVES(0) && SERVES(1) -> assert(false) }
  :: d_step { LAGS(0) || LAGS(1) -> assert(false) }
  od
}

init { atomic {
  cur[0]=1; cur[1]=3; trust[1]=T; trust[3]=T;
  run Tick(); run SessionManager(0);
#ifdef LAPSE
  run SessionManager(1);
#endif
  run Watcher(); run Actor(0); run Actor(1); run Late(0); run Direct(); run Reader(0); run Monitor()
} }
