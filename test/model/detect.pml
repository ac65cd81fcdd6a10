/*
 * Spin model of changing detect on a running cluster of three hosts. Run test/model/run
 * to check it. The code is in election/timing/change.go.
 *
 * Each host has a lease length, and a bound: the length of its promises and of its
 * quarantine. The change has two steps, which each host applies at any later time:
 *
 * 1. Prepare: the lease length becomes the shorter of the two values, the bound the
 *    longer one.
 * 2. Commit: both become the new value. The leader commits once all hosts have
 *    stored step 1 and the longer value has passed. It may instead cancel at any time.
 *
 * Meanwhile host 0 leads, host 1 may replace it, any message may be lost, and hosts
 * restart. lease.pml covers message delay and clock drift. A witness in a store needs
 * the same steps with T' for T: there the candidate's bound is the promise.
 *
 * A leader that a downgrade has made forget the earlier changes may give its steps
 * numbers that other hosts have passed, so that they ignore them. Hosts therefore
 * confirm the whole step, not its number.
 *
 * With CARRY, heartbeats, vote requests and votes carry the sender's bound; earlier
 * releases do without. With RESTORE, which needs that, the host of that number may restart
 * from a backup that predates the change: 1 is the candidate, and 2 its voter.
 *
 * Property: at most one gate is open.
 */

#define SHORT		1
#define LONG		3
#define NOBODY		3
#define max(a, b)	((a) > (b) -> (a) : (b))
#define down(x)		x = (x > 0 -> x - 1 : 0)

byte from, to;		/* the old and the new value */
byte step;		/* in the log: 0 before, 1 prepared, 2 committed or cancelled */
byte waited;		/* ticks since all hosts were known to be prepared */
byte applied[3], stored[3];	/* the step in memory and on disk */

byte gate[2];		/* ticks until the gate closes */
byte age[6];		/* [3 * leader + host]: ticks since the last acknowledgement */
byte promise[3], promised[3], quarantine[3];
bit later[3];		/* the host is in the term of host 1 */
bit leads[2];
byte restarts;
byte uptime[3];		/* up to LONG */
bit ignores[3];		/* the host has seen a higher number than those of the steps */

#ifdef WITHOUT_PREPARE_ORDER
#define lease(i)	(applied[i] == 0 -> from : to)
#define bound(i)	(applied[i] == 0 -> from : to)
#else
#define lease(i)	(applied[i] == 0 -> from : (applied[i] == 1 -> SHORT : to))
#define bound(i)	(applied[i] == 0 -> from : (applied[i] == 1 -> LONG : to))
#endif

#ifdef WITHOUT_WHOLE_STEP
#define confirms(i)	(applied[i] > 0 || ignores[i])
#else
#define confirms(i)	(applied[i] > 0)
#endif

#ifdef WITHOUT_ALL_HOSTS
#define prepared	(confirms(0) + confirms(1) + confirms(2) >= 2)
#else
#define prepared	(confirms(0) && confirms(1) && confirms(2))
#endif

#if defined(CARRY) && !defined(WITHOUT_HEARTBEAT_BOUND)
#define promises(l, i)	max(bound(l), bound(i))
#else
#define promises(l, i)	bound(i)
#endif

#if defined(CARRY) && !defined(WITHOUT_VOTE_BOUND)
#define voterWaited(i)	(uptime[i] >= bound(1))
#else
#define voterWaited(i)	true
#endif

/* The candidate's own vote must outwait its forgotten promises too. */
#if defined(CARRY) && !defined(WITHOUT_ANSWER_BOUND)
#define candidateWaited(i)	(uptime[1] >= bound(i))
#else
#define candidateWaited(i)	true
#endif

#ifdef WITHOUT_SETTLING
#define settled		(waited > 0)
#else
#define settled		(waited > LONG)
#endif

#define free(i)		(quarantine[i] == 0 && (promise[i] == 0 || promised[i] == 1))

inline acknowledge(l, i) {
	leads[l] && later[l] == l && later[i] <= l ->
	later[i] = l; age[3 * l + i] = 0;
	promise[i] = max(promise[i], promises(l, i)); promised[i] = l;
	printf("| %d promises %d to %d\n", i, promise[i], l)
}

/* A lease rests on the leader itself and one other host. */
inline extend(l, i) {
	leads[l] && later[l] == l && quarantine[l] == 0 && lease(l) > age[3 * l + i] + gate[l] ->
	gate[l] = lease(l) - age[3 * l + i];
	promise[l] = max(promise[l], gate[l]); promised[l] = l;
	printf("| %d opens its gate for %d\n", l, gate[l]);
	assert(gate[1 - l] == 0)
}

inline elect(i) {
	!leads[1] && free(1) && free(i) && voterWaited(i) && candidateWaited(i) ->
	leads[1] = 1; later[1] = 1; later[i] = 1;
	printf("| 1 is elected with the vote of %d\n", i)
}

inline apply(i) {
	applied[i] < step && !ignores[i] ->
	applied[i] = step;
#ifndef WITHOUT_STORING
	stored[i] = step;
#endif
	printf("| %d applies step %d\n", i, step)
}

inline restart(i) {
	restarts < 2 ->
	restarts++; applied[i] = stored[i];
	promise[i] = 0; promised[i] = NOBODY; quarantine[i] = bound(i); uptime[i] = 0;
	printf("| %d restarts\n", i)
}

active proctype cluster() {
	byte k;
	atomic {
		if
		:: from = SHORT; to = LONG
		:: from = LONG; to = SHORT
		fi;
		if
		:: skip
		:: ignores[1] = 1; ignores[2] = 1; printf("| 0 has forgotten the earlier changes\n")
		fi;
		uptime[1] = LONG; uptime[2] = LONG;
		printf("| from %d to %d\n", from, to);
		leads[0] = 1;
		for (k : 0 .. 5) { age[k] = LONG };
		k = 0
	}
	do
	:: d_step { acknowledge(0, 1) }
	:: d_step { acknowledge(0, 2) }
	:: d_step { acknowledge(1, 2) }
	:: d_step { extend(0, 1) }
	:: d_step { extend(0, 2) }
	:: d_step { extend(1, 2) }
	:: d_step { elect(2) }
	:: d_step { apply(0) }
	:: d_step { apply(1) }
	:: d_step { apply(2) }
	:: d_step { restart(1); leads[1] = 0 }
	:: d_step { restart(2) }
#ifdef RESTORE
	:: d_step { restarts < 2 -> stored[RESTORE] = 0; printf("| %d is restored\n", RESTORE); restart(RESTORE); leads[1] = (RESTORE == 1 -> 0 : leads[1]) }
#endif
	:: d_step { step == 0 -> step = 1; printf("| prepare\n") }
	:: d_step { step == 1 && prepared && waited == 0 -> waited = 1 }
	:: d_step { step == 1 && settled -> step = 2; waited = 0; printf("| commit\n") }
	:: d_step { step == 1 -> step = 2; waited = 0; to = from; printf("| cancel\n") }
	:: d_step {
		for (k : 0 .. 2) { down(promise[k]); down(quarantine[k]) };
		for (k : 0 .. 5) { age[k] = (age[k] < LONG -> age[k] + 1 : LONG) };
		for (k : 1 .. 2) { uptime[k] = (uptime[k] < LONG -> uptime[k] + 1 : LONG) };
		k = 0; down(gate[0]); down(gate[1]);
		waited = (waited > 0 && waited <= LONG -> waited + 1 : waited);
		printf("| tick\n")
	}
	od
}
