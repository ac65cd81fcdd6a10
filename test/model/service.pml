/*
 * Spin model of the rule for the service. Run test/model/run to check it.
 *
 * Three hosts share one exclusive resource, and have fencing. A host marks itself
 * dirty in the cluster's log, reads the other records, and starts when it has proof
 * for each host that was dirty. Property: the resource never runs on two hosts. The
 * code is in internal/fence/dirty, election/dirtylog, internal/agent/run.go and internal/agent/fence.go.
 *
 * Safety does not depend on leases: any host may act as a holder at any time, which
 * covers two groups, a rename and a holder that acts late. Any host may be fenced at
 * any time. Host c only starts with -DTHREE. With -DRECOVER, b may declare the others
 * lost. The model assumes that they then commit nothing, and never boot again.
 *
 * The log is atomic. Numbers are not stored, so there is no bound on writes, crashes
 * or fences. A compare-and-set succeeds only if the record has not changed since its
 * writer read it, so a change voids all writes in flight. A write of another boot than
 * the one in the record voids a proof that is not in the log yet. The code clears less:
 * only what ran under the terms that were read. An operator confirms a silent host only
 * if it is off.
 *
 * These options say what a proof covers:
 *   -DITEMS      The resource is a disk with a database on it, which stops first. When
 *                that stop fails, an operator confirms it, with or without a kill.
 *   -DHOOKS      A hook starts the resource, and a reload adds or removes each hook.
 *   -DUNMANAGED  During `vipd service stop`, an operator starts the resource on c, whose
 *                daemon notices that at its next probe.
 *   -DREPLACE    Another machine takes the name and the address of a.
 *
 * -DCALM adds partitions, failed stops and the decision to fence. At some point the
 * faults end, and one host has the lease, or with -DGROUPS two have one each. Properties:
 *   - A host that answers and has stopped everything is not chosen for a fence.
 *   - A fence does not end the quorum, unless there was a fault since its permit.
 *   - If two hosts are healthy in the end, the resource runs on a holder, and only
 *     there. Otherwise the end state is invalid.
 * With -DBLIND, b cannot reach the fence device. With -DDEAD nobody can, and an
 * operator steps in. With -DSTRAY, somebody starts the resource on a standby.
 *
 * -DUNFENCED selects a second model, for a stop that fails in a group without fencing.
 * It follows first.
 */

#ifdef UNFENCED
/*
 * The service runs on a, whose stop fails, and b gets the lease. Each host's file may
 * list storage, and the files may differ. Without storage, b would start after a crash
 * of a, so a failed stop must cost no more than that. What a sees of the service is
 * assumed to be true. Properties:
 *   - With storage in either file, the service never runs on two hosts.
 *   - Without, it starts beside a's only if a was unreachable or without vipd at some time.
 *   - Without storage, b serves in the end, unless a is reachable, runs vipd and sees no
 *     end of the service.
 */
bit storageA, storageB;	/* in the files */
bit runs = 1;		/* on a */
bit visible;		/* a can see the end of the service, by its processes or ports */
bit vipd = 1;		/* runs on a, and is not shutting down */
bit reachable = 1;
bit leased = 1;		/* b has the lease; without it, b is cut off itself */
bit failed;		/* in a's memory */
bit recorded;		/* the log has the failure, and with it the items of a's file */
bit started;		/* on b */
bit wasAway;		/* a has been unreachable or without vipd */

#define ANSWERS		(vipd && reachable && leased)
#define STORAGE		(storageA || storageB)

#if defined(WITHOUT_SIGN_OF_END)		/* only a successful stop counts */
#define TAKES_SIGN	false
#else
#define TAKES_SIGN	(visible && !runs && !storageA)
#endif

#if defined(WITHOUT_LEASED_JUDGE)	/* b takes its own isolation for the silence of a */
#define JUDGES		true
#else
#define JUDGES		leased
#endif

#if defined(WITHOUT_LAPSE_OF_FAILURE)	/* a failed stop outlives its host */
#define LAPSES		false
#elif defined(WITHOUT_SILENT_HOST)	/* it lapses although the host still reports it */
#define LAPSES		(!STORAGE)
#elif defined(WITHOUT_OWN_STORAGE)	/* b goes only by the record */
#define LAPSES		(!ANSWERS && !storageA)
#elif defined(WITHOUT_RECORDED_STORAGE)	/* b goes only by its own file */
#define LAPSES		(!ANSWERS && !storageB)
#else
#define LAPSES		(!ANSWERS && !STORAGE)
#endif

inline either(flag) { if :: flag = 0 :: flag = 1 fi }

active proctype hosts() {
	either(storageA); either(storageB); either(visible);
	d_step { failed = 1; recorded = 1; printf("| the stop fails on a, which records that and hands over\n") }
	do
	:: d_step { runs -> runs = 0; printf("| the service ends on a\n") }
	:: d_step { vipd && failed && TAKES_SIGN -> failed = 0; printf("| a sees that the service has ended\n") }
	:: d_step { ANSWERS && recorded != failed -> recorded = failed; printf("| a writes its record\n") }
	:: d_step { vipd -> vipd = 0; wasAway = 1; printf("| vipd ends on a\n") }
	:: d_step { reachable -> reachable = 0; wasAway = 1; printf("| a is cut off\n") }
	:: d_step { leased -> leased = 0; printf("| b is cut off\n") }
	:: d_step { !leased -> leased = 1; printf("| b has the lease again\n") }
	:: d_step { !started && recorded && JUDGES && LAPSES -> recorded = 0; printf("| b clears the record of a\n") }
	:: d_step { !started && leased && (!recorded || ANSWERS && !failed) ->
		started = 1; printf("| b starts the service\n"); assert(!runs || !STORAGE && wasAway) }
	/* The faults may end at any time. What b and a then still have to do must happen. */
	:: break
	od;
	leased = 1;
	do
	:: d_step { vipd && failed && TAKES_SIGN -> failed = 0 }
	:: d_step { recorded && LAPSES -> recorded = 0 }
	:: d_step { !started && (!recorded || ANSWERS && !failed) -> started = 1; assert(!runs || !STORAGE && wasAway) }
	:: else -> break
	od;
	printf("| nothing more happens\n");
	assert(started || STORAGE || ANSWERS && (runs || !visible))
}
#else

#ifdef THREE
#define STARTER(i)	true
#else
#define STARTER(i)	((i) < 2)
#endif

/* The hosts whose writes may time out; fewer in the larger configurations. */
#if defined(STRAY) || defined(ITEMS) || defined(HOOKS) || defined(UNMANAGED) || defined(REPLACE)
#define SLOW(i)		false
#elif defined(THREE)
#define SLOW(i)		((i) == 0)
#else
#define SLOW(i)		true
#endif

/* The steps towards a start. */
#define IDLE 0
#define MARKED 1
#define READ 2

/* The steps of a fence. */
#define NONE 0
#define PERMITTED 1
#define PROVED 2	/* by the device or an operator; not in the log yet */

/* Sets of hosts are bit masks. */
typedef Host {
	/* what is really the case */
	unsigned off : 1;
	unsigned runs : 1;
	unsigned starting : 1;	/* a start is in flight; it outlives vipd */
	unsigned stuck : 1;	/* every stop fails, and the host reports that */
	unsigned database : 1;	/* runs on the resource */
	unsigned startHook : 1;	/* in the file */
	unsigned stopHook : 1;
	unsigned byHook : 1;	/* a hook has started what runs, so only a hook stops it */
	/* in vipd's memory */
	unsigned failed : 1;	/* the stop of the database */
	unsigned hooked : 1;	/* a hook may have started the service */
	unsigned probed : 1;	/* c has probed since this host's mark */
	unsigned mayRun : 1;	/* not verified stopped */
	unsigned step : 2;
	unsigned needs : 3;	/* the hosts for which it lacks proof */
	/* in the cluster's log */
	unsigned dirty : 1;
	unsigned ofThisBoot : 1;
	unsigned recordsHook : 1;
	/* its writes that timed out, and would still be accepted */
	unsigned lateDirty : 1;
	unsigned lateClean : 1;
	/* the fence of this host, by any member */
	unsigned fence : 2;
	unsigned sameBoot : 1;	/* the record is of the boot that was read before the fence began */
	/* only for mutants */
	unsigned heard : 3;	/* the hosts that have answered "clean" */
	unsigned orphan : 1;	/* the start in flight is that of an earlier process */
	unsigned removed : 1;
	unsigned endedClean : 1;	/* the note of any earlier process */
}
Host h[3];

bit halted;	/* by `vipd service stop` */
bit replaced;	/* a is another machine, and the log has the old one as dirty */
bit oldRuns;	/* the resource runs on the old one */

#define NAME(i)		('a' + (i))
#define BIT(i)		(1 << (i))
#define NEXT(i)		(((i) + 1) % 3)
#define PREVIOUS(i)	(((i) + 2) % 3)
#define COUNT(P)	(P(0) + P(1) + P(2))
#define RUNS(i)		h[i].runs
#define CLEARED(i)	(h[i].step == READ && h[i].needs == 0 && !replaced && ASKED(i))

#ifdef RECOVER
bit recovered;
#define LOST(i)		(recovered && (i) != 1)
#else
#define LOST(i)		false
#endif

#ifdef CALM
bit calm;
bit dead;	/* the fence device */
bit excused;	/* there was a fault since the last permit */
bit strayed;
byte cut = 3;	/* the host that is cut off, if any */
byte holders;	/* in the calm phase */
byte attempts;	/* in the calm phase; the bound turns a livelock into an error */
#define FAULTY		(!calm)
#define ANSWERS(i)	(!h[i].off && cut != (i))
#define QUORUM		(COUNT(ANSWERS) >= 2)
#define HEALTHY(i)	(ANSWERS(i) && !h[i].stuck)
#define HOLDS(i)	((holders & BIT(i)) != 0 && HEALTHY(i))
#define SERVES(i)	(HOLDS(i) && CLEARED(i) && h[i].runs)
#define FENCING(i)	(h[i].fence == PERMITTED)
#if defined(WITHOUT_WITHDRAWAL)	/* the holders of two groups keep their marks */
#define PRECEDES(j, i)	false
#elif defined(WITHOUT_PRECEDENCE)	/* a holder gives way only to one that serves */
#define PRECEDES(j, i)	CLEARED(j)
#else
#define PRECEDES(j, i)	(CLEARED(j) || h[j].step != IDLE && (j) < (i))
#endif
#define WANTS(i)	(HOLDS(i) && (CLEARED(i) || !(HOLDS(1 - (i)) && PRECEDES(1 - (i), i))))
#define MAY_START(i)	(STARTER(i) && !h[i].stuck && (FAULTY || WANTS(i)))
#define MAY_STOP(i)	(FAULTY || !STARTER(i) || !WANTS(i))
#define ATTEMPT		attempts = attempts + calm; assert(attempts <= 6)
#define FAULT		excused = (COUNT(FENCING) > 0)
#else
#define FAULTY		true
#define ANSWERS(i)	(!h[i].off && !LOST(i))
#define QUORUM		true
#define MAY_START(i)	(STARTER(i) && !halted)
#define MAY_STOP(i)	true
#define ATTEMPT		skip
#define FAULT		skip
#endif
#define CONNECTED(i)	(ANSWERS(i) && QUORUM)

#ifdef STRAY
#define EXCLUSIVE	(strayed || COUNT(RUNS) <= 1)
#else
#define EXCLUSIVE	(COUNT(RUNS) + oldRuns <= 1)
#endif

#if !defined(UNMANAGED)
#define ASKED(i)	true
#elif defined(WITHOUT_FRESH_PROBE)	/* the last probe of an unmanaged host counts */
#define ASKED(i)	(!h[2].mayRun)
#else
#define ASKED(i)	(h[i].probed && !h[2].mayRun)
#endif

/* Whether a change of state in which no hook runs verifies the stop. */
#if defined(WITHOUT_MISSING_HOOK)	/* a hook that does not exist has succeeded */
#define NEEDS_HOOK(i)	false
#elif defined(WITHOUT_HOOK_MEMORY)	/* the present file says how the service was started */
#define NEEDS_HOOK(i)	h[i].startHook
#else
#define NEEDS_HOOK(i)	h[i].hooked
#endif

#define DIRTY(j)	(h[j].dirty && !h[j].removed -> BIT(j) : 0)
#define OTHERS(i)	((DIRTY(NEXT(i)) | DIRTY(PREVIOUS(i))) & ~h[i].heard)

#if defined(WITHOUT_START_IN_FLIGHT)	/* a cancelled start counts as undone */
#define SETTLED(i)	true
#elif defined(WITHOUT_ORPHANED_START)	/* a process waits only for its own starts */
#define SETTLED(i)	(!h[i].starting || h[i].orphan)
#else
#define SETTLED(i)	(!h[i].starting)
#endif
#ifdef WITHOUT_VOID_BY_WRITE	/* a host writes "clean", and keeps its clearance */
#define WRITES_CLEAN(i)	(!h[i].mayRun)
#else
#define WRITES_CLEAN(i)	(!h[i].mayRun && h[i].step == IDLE)
#endif
#ifdef WITHOUT_VOID_BY_ANSWER	/* a host answers "clean", and goes on using its mark */
#define SAYS_CLEAN(i)	(!h[i].mayRun)
#else
#define SAYS_CLEAN(i)	(!h[i].mayRun && h[i].step == IDLE)
#endif

inline record(j, value) {
	h[j].dirty = value;
#ifndef WITHOUT_COMPARE_AND_SET	/* a late write replaces a later one */
	h[j].lateDirty = 0; h[j].lateClean = 0
#endif
}

inline report(j, value) {
	record(j, value);
#ifndef WITHOUT_PROOF_OF_ONE_BOOT	/* a proof counts whatever the host has written since */
	h[j].sameBoot = h[j].sameBoot && h[j].ofThisBoot;
#endif
	h[j].ofThisBoot = 1; h[j].recordsHook = value && (h[j].hooked || h[j].startHook)
}

inline withdraw(j) { h[j].step = IDLE; h[j].needs = 0; h[j].probed = 0 }

inline powerOff(j) {
	withdraw(j);
	h[j].off = 1; h[j].runs = 0; h[j].starting = 0; h[j].stuck = 0; h[j].mayRun = 0; h[j].heard = 0; h[j].orphan = 0;
	h[j].ofThisBoot = 0; h[j].database = 0; h[j].failed = 0; h[j].byHook = 0; h[j].hooked = 0
}

inline restart(j) {
	withdraw(j);
#ifdef WITHOUT_INHERITANCE	/* a new process has started nothing, so it is clean */
	h[j].mayRun = 0;
#else
	h[j].mayRun = !h[j].endedClean;
#endif
#ifdef WITHOUT_HOOK_RECORD	/* a new process goes by its file */
	h[j].hooked = h[j].startHook;
#else
	h[j].hooked = h[j].recordsHook;
#endif
	h[j].failed = 0;
#ifdef WITHOUT_ORPHANED_START
	h[j].orphan = h[j].starting
#endif
}

inline endFence(j) {
	h[j].fence = NONE; h[j].sameBoot = 0
}

/* The ways in which host i gets proof for host j. */
#define PROOFS(j) \
	:: d_step { (h[i].needs & BIT(j)) && CONNECTED(i) && !h[j].dirty -> \
		h[i].needs = h[i].needs & ~BIT(j); printf("| %c reads that %c is clean\n", NAME(i), NAME(j)) } \
	:: d_step { (h[i].needs & BIT(j)) && ANSWERS(i) && ANSWERS(j) && SAYS_CLEAN(j) -> \
		h[i].needs = h[i].needs & ~BIT(j); printf("| %c asks %c, which answers that it is clean\n", NAME(i), NAME(j)) }

#ifdef CALM
#if defined(WITHOUT_QUESTION)	/* a dirty record is reason enough */
#define SUSPECT(j)	true
#elif defined(WITHOUT_PATIENCE)	/* a host that answers gets no time */
#define SUSPECT(j)	(!ANSWERS(j) || !SAYS_CLEAN(j))
#else
#define SUSPECT(j)	(!ANSWERS(j) || h[j].stuck)
#endif
#ifdef WITHOUT_ONE_PERMIT	/* each fencer counts the votes on its own */
#define VOTES(k)	ANSWERS(k)
#else
#define VOTES(k)	(ANSWERS(k) && !FENCING(k))
#endif
#ifdef WITHOUT_NEEDED_VOTE	/* a voter that the quorum needs is fenced */
#define SPARE(j)	QUORUM
#else
#define SPARE(j)	(VOTES(NEXT(j)) && VOTES(PREVIOUS(j)))
#endif
#if defined(DEAD)
#define REACHES(k)	false
#elif defined(BLIND)
#define REACHES(k)	(!dead && (k) != 1)
#else
#define REACHES(k)	(!dead)
#endif
#ifdef WITHOUT_ANY_MEMBER	/* only a holder fences */
#define FENCER(k)	(ANSWERS(k) && REACHES(k) && (FAULTY || HOLDS(k)))
#else
#define FENCER(k)	(ANSWERS(k) && REACHES(k))
#endif
#ifdef WITHOUT_STANDBY_FENCE	/* a host is fenced only if a start waits for it */
#define DUE(j)		((h[NEXT(j)].needs | h[PREVIOUS(j)].needs) & BIT(j))
#else
#define DUE(j)		h[j].dirty
#endif
#define MAY_FENCE(j)	(DUE(j) && SUSPECT(j) && SPARE(j) && (FENCER(NEXT(j)) || FENCER(PREVIOUS(j))))
#else
#define MAY_FENCE(j)	h[j].dirty
#endif

#ifdef WITHOUT_CONFIRMED_OFF	/* the operator only sees that nothing runs or starts */
#define CONFIRMABLE(j)	(!h[j].runs && !h[j].starting)
#else
#define CONFIRMABLE(j)	h[j].off
#endif

#define i _pid
active [3] proctype host() {
end:	do
	/* A start. */
#if defined(WITHOUT_MARK)	/* the mark follows the start */
	:: d_step { MAY_START(i) && CONNECTED(i) && h[i].step == IDLE -> h[i].step = MARKED }
	:: d_step { h[i].runs && CONNECTED(i) -> report(i, 1); printf("| %c marks itself\n", NAME(i)) }
#elif defined(WITHOUT_MARK_FIRST)	/* the read precedes the mark */
	:: d_step { MAY_START(i) && CONNECTED(i) && h[i].step == IDLE ->
		h[i].needs = OTHERS(i); h[i].step = MARKED; printf("| %c reads, and needs proof for the hosts %d\n", NAME(i), h[i].needs) }
	:: d_step { CONNECTED(i) && h[i].step == MARKED -> report(i, 1); h[i].step = READ; printf("| %c marks itself\n", NAME(i)) }
#else
	:: d_step { MAY_START(i) && CONNECTED(i) && h[i].step == IDLE ->
		ATTEMPT; report(i, 1); h[i].step = MARKED; printf("| %c marks itself\n", NAME(i)) }
#endif
#ifdef WITHOUT_FORCED_WRITE	/* a record that is dirty already serves as the mark */
	:: d_step { MAY_START(i) && CONNECTED(i) && h[i].step == IDLE && h[i].dirty ->
		h[i].step = MARKED; printf("| %c finds itself marked\n", NAME(i)) }
#endif
#ifndef WITHOUT_MARK_FIRST
	:: d_step { CONNECTED(i) && h[i].step == MARKED ->
		h[i].needs = OTHERS(i); h[i].step = READ; printf("| %c reads, and needs proof for the hosts %d\n", NAME(i), h[i].needs) }
#endif
	PROOFS(NEXT(i))
	PROOFS(PREVIOUS(i))
#ifdef WITHOUT_FRESH_ANSWER	/* an answer from before the read counts */
	:: d_step { i == 1 && ANSWERS(i) && ANSWERS(0) && SAYS_CLEAN(0) -> h[i].heard = BIT(0); printf("| b asks a, which answers that it is clean\n") }
#endif
#ifdef WITHOUT_PROOF		/* silence counts as proof */
	:: d_step { h[i].needs != 0 -> h[i].needs = 0; printf("| %c gets no answer\n", NAME(i)) }
#endif
	:: d_step { MAY_START(i) && CLEARED(i) && !h[i].starting && !h[i].runs ->
		h[i].starting = 1; h[i].mayRun = 1; h[i].byHook = h[i].startHook; h[i].hooked = h[i].hooked || h[i].startHook;
		printf("| %c begins a start\n", NAME(i)) }
	:: d_step { h[i].starting ->
#ifdef ITEMS
		h[i].database = 1;
#endif
		h[i].starting = 0; h[i].orphan = 0; h[i].runs = 1; printf("| the resource runs on %c\n", NAME(i)); assert(EXCLUSIVE) }

	/* A stop. */
	:: d_step { MAY_STOP(i) && h[i].step != IDLE -> withdraw(i); printf("| %c gives up its mark\n", NAME(i)) }
	:: d_step { MAY_STOP(i) && h[i].mayRun && SETTLED(i) && !h[i].stuck && !h[i].database && !h[i].failed && (h[i].stopHook || !NEEDS_HOOK(i)) ->
		h[i].runs = h[i].runs && h[i].byHook && !h[i].stopHook; h[i].byHook = h[i].runs;
		h[i].mayRun = 0; h[i].hooked = 0; printf("| %c verifies a stop\n", NAME(i)) }
	:: d_step { FAULTY && STARTER(i) && !h[i].off && !h[i].mayRun ->
#ifdef WITHOUT_NOTE_OF_ONE_PROCESS	/* the note of a clean end also counts for later processes */
		h[i].endedClean = 1;
#endif
		withdraw(i); printf("| vipd on %c ends clean, and leaves a note for the next process\n", NAME(i)) }
#ifdef ITEMS
	:: d_step { h[i].database -> h[i].database = 0; printf("| the database ends on %c\n", NAME(i)) }
	:: d_step { h[i].database && h[i].step == IDLE -> h[i].failed = 1; printf("| the stop of the database fails on %c\n", NAME(i)) }
#if defined(WITHOUT_ITEM_SCOPE)		/* a confirmation covers all that the host has */
	:: d_step { h[i].failed && !h[i].database -> h[i].failed = 0; h[i].mayRun = 0; printf("| an operator confirms the database on %c\n", NAME(i)) }
#elif defined(WITHOUT_OWN_REPORT)	/* it counts although the probe finds the database running */
	:: d_step { h[i].failed -> h[i].failed = 0; h[i].runs = h[i].database; h[i].mayRun = 0; printf("| an operator confirms the database on %c\n", NAME(i)) }
#else
	:: d_step { h[i].failed && !h[i].database -> h[i].failed = 0; printf("| an operator confirms the database on %c\n", NAME(i)) }
#endif
#ifdef WITHOUT_HOST_DECIDES	/* a member that cannot reach a running host clears its record */
	:: d_step { h[i].failed && !h[i].database -> record(i, 0); printf("| an operator confirms the database of %c on another member\n", NAME(i)) }
#endif
#endif
#ifdef HOOKS
	:: d_step { i == 0 -> withdraw(i); h[i].startHook = !h[i].startHook; printf("| a reloads, with %d hooks that start\n", h[i].startHook) }
	:: d_step { i == 0 -> h[i].stopHook = !h[i].stopHook; printf("| a reloads, with %d hooks that stop\n", h[i].stopHook) }
#endif
#ifdef UNMANAGED
	:: d_step { i == 2 && h[0].step == IDLE && h[1].step == IDLE && !h[0].mayRun && !h[1].mayRun ->
		halted = 1; printf("| an operator stops the service\n") }
	:: d_step { i == 2 && halted -> halted = 0; printf("| an operator lets the service run again\n") }
	:: d_step { i == 2 && halted && !h[i].off -> h[i].runs = 1; printf("| an operator starts the resource on c\n") }
	:: d_step { i == 2 && !h[i].off ->
		h[i].mayRun = h[i].runs; h[0].probed = (h[0].step != IDLE); h[1].probed = (h[1].step != IDLE); printf("| c probes\n") }
#endif
#ifdef REPLACE
	:: d_step { i == 0 && h[i].dirty && h[i].fence == NONE && !replaced && !h[i].starting && h[1].step == IDLE ->
		replaced = 1; oldRuns = h[i].runs; powerOff(i); record(i, 0); h[i].off = 0; printf("| another machine joins as a\n") }
	:: d_step { i == 0 && replaced -> oldRuns = 0; replaced = 0; printf("| an operator switches the old a off, and confirms that\n") }
#ifdef WITHOUT_SAME_MACHINE	/* the device of that name is taken for the old machine's */
	:: d_step { i == 0 && replaced -> powerOff(i); replaced = 0; printf("| the device switches the new a off\n") }
#endif
#endif
#ifdef WITHOUT_VERIFIED_STOP	/* a failed stop counts as a stop */
	:: d_step { h[i].runs && h[i].mayRun -> h[i].mayRun = 0; printf("| %c's stop fails unnoticed\n", NAME(i)) }
#endif
	:: d_step { MAY_STOP(i) && CONNECTED(i) && WRITES_CLEAN(i) && h[i].dirty -> report(i, 0); printf("| %c writes that it is clean\n", NAME(i)) }

	/* Writes that time out. */
	:: d_step { FAULTY && SLOW(i) && STARTER(i) && ANSWERS(i) && h[i].step == IDLE -> h[i].lateDirty = 1; printf("| %c's mark times out\n", NAME(i)) }
	:: d_step { FAULTY && SLOW(i) && ANSWERS(i) && WRITES_CLEAN(i) && h[i].dirty -> h[i].lateClean = 1; printf("| %c's \"clean\" times out\n", NAME(i)) }
	:: d_step { h[i].lateDirty && QUORUM -> h[i].lateDirty = 0; record(i, 1); printf("| %c's late mark arrives\n", NAME(i)) }
	:: d_step { h[i].lateClean && QUORUM -> h[i].lateClean = 0; record(i, 0); printf("| %c's late \"clean\" arrives\n", NAME(i)) }

	/* What the others do about this host. */
	:: d_step { h[i].fence == NONE && MAY_FENCE(i) ->
		h[i].fence = PERMITTED; h[i].sameBoot = 1; printf("| a fence of %c begins\n", NAME(i));
#ifdef CALM
		ATTEMPT; assert(!ANSWERS(i) || h[i].runs || h[i].starting)
#endif
	}
	:: d_step { h[i].fence == PERMITTED ->
		powerOff(i); h[i].fence = PROVED; printf("| the device switches %c off\n", NAME(i));
#ifdef CALM
		assert(QUORUM || excused); excused = excused && COUNT(FENCING) > 0
#endif
	}
	:: d_step { h[i].fence == PERMITTED && !h[i].dirty -> endFence(i); printf("| the fence of %c is given up, since it is clean\n", NAME(i)) }
#ifdef WITHOUT_RIGHT_DEVICE	/* the success of a device that is known to be wrong counts */
	:: d_step { h[i].fence == PERMITTED -> h[i].fence = PROVED; printf("| the device of %c switches another machine off\n", NAME(i)) }
#endif
#if defined(WITHOUT_CONFIRMATION)	/* an operator has no way to give proof */
#elif !defined(CALM) || defined(DEAD)
	:: d_step { h[i].fence == NONE && h[i].dirty && CONFIRMABLE(i) ->
		h[i].fence = PROVED; h[i].sameBoot = 1; printf("| an operator confirms that %c has stopped\n", NAME(i)) }
#endif
#ifdef DEAD
	:: d_step { calm && !h[i].off && h[i].dirty && SUSPECT(i) && SPARE(i) -> powerOff(i); printf("| an operator switches %c off\n", NAME(i)) }
#endif
	:: d_step { h[i].fence == PROVED && QUORUM ->
		if
		:: h[i].sameBoot -> record(i, 0); printf("| the log has the proof for %c\n", NAME(i))
		:: else -> printf("| the proof for %c is outdated\n", NAME(i))
		fi;
		endFence(i) }
#ifdef WITHOUT_KEPT_RESULT	/* a result is dropped with the lease */
	:: d_step { h[i].fence == PROVED && holders == 0 -> endFence(i); printf("| the fencer of %c loses its lease\n", NAME(i)) }
#endif

	/* Faults. */
	:: d_step { FAULTY && h[i].fence == PROVED -> endFence(i); printf("| the proof for %c is lost in a crash\n", NAME(i)) }
	:: d_step { FAULTY && STARTER(i) && !h[i].off -> restart(i); printf("| vipd crashes and starts on %c\n", NAME(i)) }
	:: d_step { FAULTY && !h[i].off -> powerOff(i); FAULT; printf("| %c loses its power\n", NAME(i)) }
	:: d_step { FAULTY && h[i].off && !LOST(i) -> h[i].off = 0; h[i].mayRun = STARTER(i); printf("| %c boots\n", NAME(i)) }
#ifdef CALM
	:: d_step { FAULTY && h[i].runs -> h[i].stuck = 1; printf("| %c's stop fails\n", NAME(i)) }
	:: d_step { FAULTY && cut == 3 -> cut = i; FAULT; printf("| %c is cut off\n", NAME(i)) }
	:: d_step { FAULTY && cut == i -> cut = 3; printf("| %c is connected again\n", NAME(i)) }
#endif
#ifdef STRAY
	:: d_step { FAULTY && !STARTER(i) && !strayed && CONNECTED(i) ->
		strayed = 1; h[i].runs = 1; h[i].mayRun = 1; report(i, 1); printf("| %c sees the resource running, and marks itself\n", NAME(i)) }
#endif

	/* These change nothing under the rule. */
#ifdef WITHOUT_REMOVED_HOST	/* only the records of members count */
	:: d_step { i == 0 -> h[i].removed = 1; printf("| a is removed from the cluster\n") }
#endif
#ifdef WITHOUT_REGROUPING	/* a host's state belongs to a group */
	:: d_step { h[i].mayRun -> withdraw(i); h[i].mayRun = 0; printf("| %c moves the resource to another group\n", NAME(i)) }
#endif
#ifdef WITHOUT_MERE_INTENT	/* an intent to hand over counts as a stop */
	:: d_step { h[i].runs && CONNECTED(i) -> report(i, 0); printf("| %c announces a hand-over\n", NAME(i)) }
#endif
	od
}
#undef i

#ifdef RECOVER
/* The survivor's log may be as old as the cluster. */
inline lose(j) {
#ifdef WITHOUT_LOST_HOSTS	/* the survivor's log counts as complete */
	record(j, 0);
#else
	record(j, 1);
#endif
#ifdef WITHOUT_VOID_BY_RECOVERY	/* a kept proof outlives the recovery, and the old log has its boot */
	h[j].sameBoot = (h[j].fence != NONE)
#else
	endFence(j)
#endif
}

active proctype recover() {
	d_step { !h[1].off -> recovered = 1; restart(1); lose(0); lose(2); printf("| b recovers without a and c\n") }
}
#endif

#ifdef CALM
#define LAST_FENCE(j)	(h[j].fence == PROVED && h[j].sameBoot && !h[j].lateDirty && HEALTHY(NEXT(j)) && HEALTHY(PREVIOUS(j)))

active proctype ending() {
	if
	:: d_step { calm = 1; printf("| the faults end\n") }
	:: d_step { LAST_FENCE(0) && COUNT(FENCING) == 0 -> calm = 1; dead = 1; printf("| the device fails for good, and the other faults end\n") }
	fi;
	do
#ifdef GROUPS
	:: d_step { holders == 0 && QUORUM -> holders = BIT(0) | BIT(1); printf("| a and b have the leases of two groups\n") }
#else
	:: d_step { COUNT(HOLDS) == 0 && QUORUM && HEALTHY(0) -> holders = BIT(0); printf("| a has the lease\n") }
	:: d_step { COUNT(HOLDS) == 0 && QUORUM && HEALTHY(1) -> holders = BIT(1); printf("| b has the lease\n") }
#endif
	:: timeout -> break
	od;
	if
	:: COUNT(HEALTHY) < 2 || COUNT(SERVES) == 1 && COUNT(RUNS) == 1
#ifdef SHORTEST		/* the search for a mutant ignores end states */
	:: else -> printf("| nothing more happens\n"); assert(false)
#endif
	fi
}
#endif
#endif /* UNFENCED */
