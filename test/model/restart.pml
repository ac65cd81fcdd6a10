/*
 * Spin model of `vipd restart` on a cluster of three hosts. Run test/model/run to check
 * it. The code is in election/lease/restart.go.
 *
 * A process that restarts in place takes these steps:
 *
 * 1. It suspends the protocol, and writes its promises and its deadline to a record.
 * 2. It replaces itself. The gate keeps its deadline.
 * 3. The new process consumes the record in place of a quarantine. It is a follower,
 *    and may campaign at once.
 *
 * Host 0 leads at first, and host 1 may replace it. Either host 0 or host 2, the voter
 * that both need, restarts (SUBJECT). It may crash or reboot before and after each step,
 * and may abandon the restart after the first. Any message may be lost. lease.pml covers
 * message delay and clock drift.
 *
 * With STORE, host 2 is a witness in a store. It promises only to a degraded leader,
 * and any other write of that leader withdraws the promise.
 *
 * Property: at most one gate is open.
 */

#define L		2
#define TERMS		3
#define NOBODY		3
#define S		SUBJECT
#define down(x)		x = (x > 0 -> x - 1 : 0)

mtype = { running, suspended, replaced, dead };
mtype phase = running;	/* of the subject; the others always run */

byte gate[2];		/* ticks until the gate closes */
byte promise[3], promised[3], quarantine[3];
byte term[3];		/* on disk */
bit leads[2];
bit degraded;		/* host 0 */
bit detached;		/* the process of host 0 cannot reach the deadline that it has inherited */
byte starts;

bit recorded;		/* a record exists */
byte rPromise, rPromised, rQuarantine, rGate;
bit rDegraded;

#ifdef WITHOUT_SUSPENSION
#define acts(i)		(i != S || phase == running || phase == suspended)
#else
#define acts(i)		(i != S || phase == running)
#endif

#define free(i, c)	(acts(i) && quarantine[i] == 0 && (promise[i] == 0 || promised[i] == c))

#ifdef STORE
#define counts(l, i)	(l != 0 || i != 2 || degraded)
#else
#define counts(l, i)	true
#endif

/* A lease rests on the leader itself and one other host. */
inline renew(l, i) {
	leads[l] && acts(l) && acts(i) && quarantine[l] == 0 && term[i] <= term[l] && counts(l, i) ->
	term[i] = term[l]; promise[i] = L; promised[i] = l;
	gate[l] = L; promise[l] = L; promised[l] = l;
	if
	:: l == 0 -> detached = 0
	:: else
	fi;
	if
	:: i < 2 -> leads[i] = 0
	:: else
	fi;
	printf("| %d opens its gate with the promise of %d\n", l, i);
	assert(gate[1 - l] == 0)
}

inline win(c, i) {
	term[c] = (term[c] > term[i] -> term[c] : term[i]) + 1; term[i] = term[c]; leads[c] = 1;
	if
	:: i < 2 -> leads[i] = 0
	:: else
	fi;
	printf("| %d is elected with the vote of %d\n", c, i)
}

inline elect(c, i) {
	!leads[c] && free(c, c) && free(i, c) && term[c] < TERMS && term[i] < TERMS -> win(c, i)
}

inline forget() {
	recorded = 0; rPromise = 0; rPromised = 0; rQuarantine = 0; rGate = 0; rDegraded = 0
}

/* The memory of the subject's process is gone. */
inline end() {
	promise[S] = 0; promised[S] = NOBODY; quarantine[S] = 0;
#if SUBJECT == 0
	leads[0] = 0; degraded = 0;
#endif
}

active proctype cluster() {
	byte k;
	leads[0] = 1;
	do
	:: d_step { renew(0, 1) }
	:: d_step { renew(0, 2) }
	:: d_step { renew(1, 2) }
	:: d_step { elect(0, 1) }
	:: d_step { elect(0, 2) }
	:: d_step { elect(1, 2) }
	:: d_step {	/* host 0 abdicates, and its transfer request voids the promises to it */
		leads[0] && acts(0) && acts(2) && quarantine[2] == 0 && term[0] < TERMS && term[1] <= term[0] && term[2] <= term[0] ->
		gate[0] = (detached -> gate[0] : 0); leads[0] = 0; promise[0] = 0; term[1] = term[0];
		printf("| 0 hands over\n");
		win(1, 2)
	}
#ifdef STORE
	:: d_step { acts(0) && !degraded -> degraded = 1 }
	:: d_step { acts(0) && degraded -> gate[0] = 0; degraded = 0; printf("| 0 cuts\n") }
	:: d_step { acts(0) && !degraded && promised[2] == 0 && promise[2] > 0 -> promise[2] = 0; printf("| 0 withdraws the promise of 2\n") }
#endif

	:: d_step {
		phase == running && starts < 2 ->
		phase = suspended; recorded = 1; rQuarantine = quarantine[S]; rPromised = promised[S];
#ifndef WITHOUT_RECORDED_PROMISE
		rPromise = promise[S];
#endif
#if SUBJECT == 0
		rGate = gate[0];
#ifndef WITHOUT_RECORDED_MODE
		rDegraded = degraded;
#endif
#endif
		printf("| %d writes its record\n", S)
	}
	:: d_step { phase == suspended -> phase = running; forget(); printf("| %d abandons the restart\n", S) }
	:: d_step { phase == suspended -> phase = replaced; end(); printf("| %d replaces its process\n", S) }
	:: d_step {
		(phase == replaced || phase == dead) && recorded ->
		phase = running; starts++;
		promise[S] = rPromise; promised[S] = rPromised; quarantine[S] = rQuarantine;
#if SUBJECT == 0
		gate[0] = rGate; degraded = rDegraded;
#ifdef WITHOUT_SAME_GATE
		detached = 1;
#endif
#endif
#ifndef WITHOUT_SINGLE_USE
		forget();
#endif
		printf("| %d resumes from the record\n", S);
		assert(gate[0] == 0 || gate[1] == 0)
	}
	:: d_step {	/* also a new process that does not understand the record */
		phase == replaced || phase == dead ->
		phase = running; starts++;
#if SUBJECT == 0
		gate[0] = 0; detached = 0;
#endif
#ifndef WITHOUT_COLD_QUARANTINE
		quarantine[S] = L;
#endif
#ifndef WITHOUT_SINGLE_USE
		forget();
#endif
		printf("| %d starts without a record\n", S)
	}
	:: d_step {
		phase != dead && starts < 2 ->
		printf("| %d crashes while %e\n", S, phase);
		phase = dead; end();
#ifndef WITHOUT_SINGLE_USE
		forget()
#endif
	}
	:: atomic {
		phase != dead && starts < 2 ->
		printf("| %d reboots while %e\n", S, phase);
		phase = dead; end();
#if SUBJECT == 0
		gate[0] = 0;
#endif
#ifdef WITHOUT_SAME_BOOT
		if	/* by the new clock, the record's times are all past or all ahead */
		:: rPromise = 0; rQuarantine = 0; rGate = 0
		:: rGate > 0 -> rGate = L
		fi
#else
		forget()
#endif
	}

	:: d_step {
		for (k : 0 .. 2) { down(promise[k]); down(quarantine[k]) };
		k = 0; down(gate[0]); down(gate[1]);
		down(rPromise); down(rQuarantine); down(rGate);
		printf("| tick\n")
	}
	od
}
