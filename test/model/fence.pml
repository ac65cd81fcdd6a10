/*
 * Spin model of fencing in a pair. Run test/model/run to check it.
 *
 *   (none)   The vote and the service's records together. service.pml assumes one log, but a
 *            takeover forks it, and either branch may win, whatever the clocks say. Property:
 *            the resource never runs on both hosts. The code is in election/castingvote/record.go
 *            and internal/fence/dirty/off.go.
 *   -DTURNS  Each host may want to fence the other, and its network and device return at any
 *            time. A device carries a request out even if the agent or its host has ended.
 *            Property: one host stays on. The code is in internal/daemon/fencer.
 *   -DUNOPPOSED
 *            The standby skips its turn after the holder has found it clean. Its writes may be
 *            committed at any later time, even after its process has ended. Property: the holder
 *            then has no reason to fence. The code is in internal/fence/dirty/off.go and survey.go.
 */

#define me	h[i]
#define peer	h[1 - i]
#define NAME	('a' + i)

#ifdef UNOPPOSED

#define LAST	4	/* the highest number of a record */

typedef Record {
	byte number;	/* 0: there is none */
	bit dirty;
	byte process;
}
Record logged;		/* on the holder */
Record known;		/* to the standby */
Record sent[2];		/* on their way */
bit failure;		/* in the standby's member record, which has no number */
bit reporting[2];	/* a member record without, or with, the failure is on its way */

/* The standby: */
bit runs;		/* a resource, whose stop has failed */
byte process = 1;
byte attempted;		/* the highest number that this process has sent */
bit whole;		/* the holder has said that it has no reason to fence */

#ifdef WITHOUT_RECORD_ONLY	/* the member record is evidence too, and keeps the holder from being whole */
#define EVIDENCE	(logged.dirty || failure)
#else
#define EVIDENCE	logged.dirty
#endif

#if defined(WITHOUT_OWN_RECORD)		/* an earlier process is taken to have nothing on its way */
#define FINAL	(attempted <= known.number)
#elif defined(WITHOUT_LAST_ATTEMPT)	/* a write without an answer is taken to have failed */
#define FINAL	(known.process == process)
#else
#define FINAL	(known.process == process && attempted <= known.number)
#endif

inline assign(to, from) { to.number = from.number; to.dirty = from.dirty; to.process = from.process }

/* Each of the two processes has one place for a write, and one kind of member record. */
active [2] proctype pair() {
	bit i = _pid;
	do
	:: d_step { !runs -> runs = 1; printf("| a resource fails to stop on the standby\n") }
	:: d_step { runs -> runs = 0; printf("| the resource stops\n") }
	:: d_step { process < 3 -> process++; attempted = 0; whole = 0; printf("| the standby's daemon starts again\n") }
	:: d_step { assign(known, logged); printf("| the standby reads its record\n") }
	:: d_step { !sent[i].number && known.number < LAST -> attempted = known.number + 1;
		sent[i].number = attempted; sent[i].dirty = runs; sent[i].process = process; printf("| the standby sends its record\n") }
	:: d_step { sent[i].number > logged.number -> assign(logged, sent[i]); sent[i].number = 0; printf("| the record is committed\n") }
	:: d_step { sent[i].number -> sent[i].number = 0; printf("| the record is lost or refused\n") }
	:: d_step { runs == i -> reporting[i] = 1; printf("| the standby sends its member record\n") }
	:: d_step { reporting[i] -> reporting[i] = 0; failure = i; printf("| the member record is committed\n") }
	:: d_step { whole = !EVIDENCE; printf("| the holder says whether it is whole\n") }
	:: atomic { whole && !runs && !known.dirty && FINAL -> printf("| the network splits, and the standby fences out of turn\n");
		assert(!EVIDENCE && !(sent[i].dirty && sent[i].number > logged.number));
#ifdef WITHOUT_RECORD_ONLY
		assert(!reporting[1])
#endif
		}
	od
}

#elif !defined(TURNS)

#define NONE	0
#define CLEAN	1
#define DIRTY	2

typedef Host {
	bit on = 1;
	bit runs;	/* the resource, which outlives the daemon */
	/* on the disk */
	bit keeps;	/* the vote */
	bit behind;	/* it lacks the log that goes with the vote */
	bit forked;	/* the peer does not know of its takeover */
	bit dirty[2];	/* its copy of the log */
	byte carried;	/* its own record, while that is newer than the log's */
	/* in memory */
	bit up = 1;
	bit met = 1;
	bit marked;
	bit proof;	/* the peer has been off since the last contact */
	bit parted;	/* the peer has stopped, and has left the vote here */
	byte told;	/* what the peer carries */
}
Host h[2];

#define LEADS(x)	(x.up && x.met && x.keeps && !x.behind)
#define ONE_LOG		(me.up && peer.up && !me.forked && !peer.forked)

inline end() { me.up = 0; me.met = 0; me.marked = 0; me.proof = 0; me.parted = 0; me.told = NONE }

inline contact() {
#ifndef WITHOUT_PROOF_ENDS	/* a proof outlasts the peer's return */
	me.proof = 0; peer.proof = 0;
#endif
	me.parted = 0; peer.parted = 0
}

inline copy() { me.dirty[0] = peer.dirty[0]; me.dirty[1] = peer.dirty[1]; me.behind = 0 }

/* Each write first commits the record that the peer carries. */
inline write(value) {
	if
	:: me.told != NONE -> me.dirty[1 - i] = me.told == DIRTY; me.told = NONE
	:: else
	fi;
	me.dirty[i] = value; me.carried = NONE; peer.told = NONE
}

active [2] proctype host() {
	bit i = _pid;
	me.keeps = i;
	do
	:: d_step { me.up -> end(); printf("| %c's daemon is killed\n", NAME) }
	:: d_step { me.on -> end(); me.on = 0; me.runs = 0; printf("| %c is off\n", NAME) }
	:: d_step { !me.up -> me.on = 1; me.up = 1; printf("| %c's daemon starts\n", NAME) }
	:: d_step { me.up && !peer.on -> me.proof = 1; printf("| %c learns that its peer is off\n", NAME) }
	:: d_step { me.proof || me.parted -> me.keeps = 1; me.behind = 0; me.met = 1; me.forked = 1; me.parted = 0;
		printf("| %c takes over\n", NAME) }

	:: d_step { me.up && peer.up && peer.forked -> contact();
#ifndef WITHOUT_CARRY		/* the loser's record is discarded with its log */
		me.carried = (me.dirty[i] || me.carried == DIRTY -> DIRTY : CLEAN);
#endif
		copy(); me.keeps = 0; me.met = 0; me.marked = 0; me.forked = 0; peer.forked = 0;
#ifdef WITHOUT_CARRY_FIRST	/* the winner starts before it has heard the loser again */
		peer.met = 1;
#endif
		printf("| %c yields\n", NAME) }
	:: d_step { ONE_LOG -> contact(); me.met = 1; me.told = peer.carried; printf("| %c meets its peer\n", NAME) }
	:: d_step { ONE_LOG && (LEADS(peer) || me.behind) -> contact(); copy(); printf("| %c catches up\n", NAME) }
	:: d_step { ONE_LOG && LEADS(me) -> contact(); me.keeps = 0; peer.keeps = 1; peer.behind = 1; peer.told = me.carried;
		printf("| %c gives the vote away\n", NAME) }
	:: d_step { ONE_LOG && peer.met && peer.keeps -> contact(); peer.parted = 1;
#ifndef WITHOUT_FAREWELL	/* a host that stops does not pass its record on */
		peer.told = (me.dirty[i] || me.carried == DIRTY -> DIRTY : CLEAN);
#endif
		end(); printf("| %c's daemon stops\n", NAME) }

	:: d_step { LEADS(me) -> write(1); me.marked = !me.dirty[1 - i]; printf("| %c marks itself, and reads the log\n", NAME) }
	:: d_step { LEADS(me) && me.proof -> me.dirty[1 - i] = 0; me.told = NONE; printf("| %c records the proof\n", NAME) }
	:: d_step { me.marked -> me.runs = 1; printf("| %c starts the resource\n", NAME); assert(!peer.runs) }
	:: d_step { me.up && me.runs -> me.runs = 0; printf("| %c stops the resource\n", NAME) }
	:: d_step { LEADS(me) && !me.runs -> write(0); me.marked = 0; printf("| %c records its stop\n", NAME) }
	:: d_step { ONE_LOG && LEADS(peer) && !me.runs -> contact(); peer.dirty[i] = 0; peer.told = NONE; me.carried = NONE; me.marked = 0;
		printf("| %c has its stop recorded\n", NAME) }
	od
}

#else

#define TAKES	3	/* the longest time from a request to its effect */
#define SKEW	1	/* between the hosts' last contacts */
#define TURN	2

#if defined(WITHOUT_SKEW)		/* both hosts are taken to count from the same moment */
#define GAP	TAKES
#elif defined(WITHOUT_AGENTS_LIMIT)	/* a request is taken to end with the agent */
#define GAP	(1 + SKEW)
#else
#define GAP	(TAKES + SKEW)
#endif
#define CYCLE	(2 * (TURN + GAP))

typedef Host {
	bit on = 1;
	byte silent;	/* within the cycle */
	byte able;	/* 1 + for how long it could have fenced */
	byte request;	/* 1 + the age of its request */
	bit targeted;	/* it knows of the peer's request */
}
Host h[2];
bit split;

#ifdef WITHOUT_COMMON_START	/* b waits once, from the moment at which it could fence */
#define HAS_TURN	(i == 0 || me.able > TURN + GAP)
#else
#define HAS_TURN	(me.silent >= i * (TURN + GAP) && me.silent < i * (TURN + GAP) + TURN)
#endif

inline age(x) {
	x.silent = (x.silent + 1) % CYCLE;
	x.request = (x.request -> x.request + 1 : 0);
	x.able = (x.able && x.able < CYCLE -> x.able + 1 : x.able)
}

active [2] proctype host() {
	bit i = _pid;
	do
	:: d_step { !split -> split = 1; me.silent = 0; peer.silent = 0; me.able = 0; peer.able = 0; printf("| the network splits\n") }
	:: d_step { !split -> split = 1; me.silent = SKEW; peer.silent = 0; me.able = 0; peer.able = 0;
		printf("| the network splits, first for %c\n", NAME) }
	:: d_step { split && me.on && peer.on -> split = 0;
#ifndef WITHOUT_REQUESTS	/* a request is forgotten when its agent is ended */
		me.targeted = peer.request > 0; peer.targeted = me.request > 0;
#endif
		printf("| the hosts meet\n") }
	:: d_step { split && !me.able -> me.able = 1; printf("| %c reaches the device\n", NAME) }
	:: d_step { me.able -> me.able = 0; printf("| %c loses the device\n", NAME) }
	:: d_step { split && me.on && me.able && HAS_TURN && !me.request && !me.targeted -> me.request = 1; printf("| %c requests a fence\n", NAME) }
	:: d_step { me.request -> me.request = 0; peer.on = 0; printf("| %c's request is carried out\n", NAME); assert(me.on) }
	:: d_step { me.request -> me.request = 0; peer.targeted = 0; printf("| %c's request expires\n", NAME) }
	:: d_step { i == 0 && me.request <= TAKES && peer.request <= TAKES -> age(h[0]); age(h[1]); printf("| tick\n") }
	od
}

#endif
