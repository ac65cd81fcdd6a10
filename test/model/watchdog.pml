/*
 * Spin model of the proof by watchdog. Run test/model/run to check it.
 *
 * Host a has two groups and one watchdog. Host b takes group 0 over, and counts a as
 * clean when it has waited long enough. Property: the service of group 0 does not run on
 * a at that moment. service.pml has what follows from a proof. The code is in
 * internal/fence/watchdog, and in watchdog.go and expiry.go of internal/fence/dirty.
 *
 * Time passes in ticks, and every step of a may take any number of them. The leases are
 * taken to be exclusive. b's clock may gain one tick during a wait. The kernel feeds a
 * running watchdog once more when it is closed, also by the death of the process. The
 * model assumes that a process which has fed late closes the device without another delay.
 */

#define LONGEST 3	/* the driver makes this of a timeout of 2 */
#ifdef WITHOUT_WATCHDOG_CLOSE		/* the last feed is taken to be one under the lease */
#define WAIT(t)		((t) + 1)
#elif defined(WITHOUT_WATCHDOG_DRIFT)	/* the clocks are taken to agree */
#define WAIT(t)		(2 * (t))
#else
#define WAIT(t)		(2 * (t) + 1)
#endif

/* a's kernel */
byte period, left;	/* left is 0 while the watchdog is stopped */
bit isOpen, runs[2];

/* a's daemon; armed and guarded are in its note, which outlives the process */
bit lease[2], armed, guarded[2];
bit feeding;		/* it has seen its leases, and not fed yet */
bit late;		/* a tick has passed since then */
bit releasing;		/* the file has another timeout, or no watchdog */
bit earlier;		/* it is of a release without records */
byte asked;

/* the logs, about a and group 0 */
bit dirty;
byte recorded;		/* the timeout; 0 if the run is not guarded */
bit current;		/* the record is of a's last tenure */

/* b */
bit leaseOfB, waiting, gained;
byte remaining;

#ifdef WITHOUT_WATCHDOG_EVERY_GROUP	/* one lease is enough */
#define LEASED	(guarded[0] && lease[0] || guarded[1] && lease[1])
#else
#define LEASED	((!guarded[0] || lease[0]) && (!guarded[1] || lease[1]))
#endif
#ifdef WITHOUT_WATCHDOG_ROUNDING		/* the record has the timeout of the file */
#define PROMISE	asked
#else
#define PROMISE	period
#endif

inline feed() { left = period }

inline closeDevice() {
	if
	:: isOpen && left > 0 -> feed()
	:: else
	fi;
	isOpen = 0
}

inline endWait() { waiting = 0; remaining = 0; gained = 0 }

inline write(d, t) {
#ifndef WITHOUT_WATCHDOG_SAME_RECORD	/* a wait outlasts the record that it began with */
	endWait();
#endif
	dirty = d; recorded = t; current = current || lease[0]
}

inline endProcess() { closeDevice(); feeding = 0; late = 0; releasing = 0 }

inline reset() {
	left = 0; isOpen = 0; runs[0] = 0; runs[1] = 0; period = 0; asked = 0;
	lease[0] = 0; lease[1] = 0; armed = 0; guarded[0] = 0; guarded[1] = 0; feeding = 0; late = 0; releasing = 0
}

inline arm(t, actual) { asked = t; period = actual; isOpen = 1; armed = 1; feed(); printf("| a arms with %d, and gets %d\n", t, actual) }

#define GROUP(g) \
	:: d_step { lease[g] -> lease[g] = 0; printf("| a loses the lease of group %d\n", g) } \
	:: d_step { !earlier && armed && !releasing && !feeding && !guarded[g] -> guarded[g] = 1; printf("| a guards group %d\n", g) } \
	:: d_step { runs[g] || guarded[g] -> runs[g] = 0; guarded[g] = 0; printf("| a verifies the stop of group %d\n", g) }

active proctype world() {
end:	do
	:: d_step { true ->
		printf("| tick\n"); late = feeding;
		if
		:: left == 1 -> reset(); printf("| the watchdog resets a\n")
		:: left > 1 -> left--
		:: else
		fi;
		remaining = (remaining > 0 -> remaining - 1 : 0) }
	:: d_step { left == 1 && isOpen ->
		printf("| tick\n"); endProcess(); printf("| vipd on a is killed at the last moment\n");
		remaining = (remaining > 0 -> remaining - 1 : 0) }
	:: d_step { remaining > 0 && !gained -> gained = 1; remaining--; printf("| b's clock gains\n") }

	/* The leases. */
	:: d_step { !lease[0] && !leaseOfB -> lease[0] = 1; current = 0; printf("| a gets the lease of group 0\n") }
	:: d_step { !lease[1] -> lease[1] = 1; printf("| a gets the lease of group 1\n") }
	:: d_step { !lease[0] && !leaseOfB -> leaseOfB = 1; printf("| b gets the lease of group 0\n") }
	:: d_step { leaseOfB -> leaseOfB = 0; printf("| b loses its lease\n");
#ifndef WITHOUT_WATCHDOG_SAME_TERM	/* a wait outlasts the term that it began in */
		endWait()
#endif
	}
	GROUP(0)
	GROUP(1)

	/* The device. */
	:: d_step { !earlier && !armed -> arm(1, 1) }
	:: d_step { !earlier && !armed -> arm(2, LONGEST) }
	:: d_step { armed && !feeding && (guarded[0] || guarded[1]) && LEASED -> feeding = 1; printf("| a sees its leases\n") }
	:: d_step { feeding -> isOpen = 1; feed(); printf("| a feeds\n");
#ifndef WITHOUT_WATCHDOG_LATE_FEED	/* a late feed leaves the device open, so that a crash feeds again */
		isOpen = !late;
#endif
		feeding = 0; late = 0 }
	:: d_step { armed && !feeding && !guarded[0] && !guarded[1] ->
		armed = 0; isOpen = 0; left = 0; period = 0; asked = 0; releasing = 0; printf("| a disarms\n") }

	/* The record, and the start. */
	:: d_step { !earlier && (runs[0] || guarded[0]) -> write(1, PROMISE * guarded[0] * !releasing); printf("| a records the timeout %d\n", recorded) }
	:: d_step { !earlier && !runs[0] && !guarded[0] && dirty -> write(0, 0); printf("| a records that it is clean\n") }
	:: d_step { lease[0] && guarded[0] && dirty && current && recorded == PROMISE && !runs[0] -> runs[0] = 1; printf("| a starts group 0\n") }
#ifdef WITHOUT_WATCHDOG_ARM_FIRST	/* the record and the start come before the watchdog */
	:: d_step { lease[0] && !runs[0] -> write(1, 1); runs[0] = 1; printf("| a records and starts group 0\n") }
#endif

	/* A reload changes the timeout, or removes the key. */
	:: d_step { armed && !releasing -> releasing = 1; printf("| a reloads\n") }
#ifdef WITHOUT_WATCHDOG_LOG_FIRST	/* the device changes before the record */
	:: d_step { releasing && guarded[0] -> guarded[0] = 0; printf("| a releases group 0\n") }
#else
	:: d_step { releasing && guarded[0] && dirty && recorded == 0 -> guarded[0] = 0; printf("| a releases group 0\n") }
#endif

	/* Other processes. After a new boot the record is still of the last tenure, and has nothing that was guarded. */
	:: d_step { true -> reset(); printf("| a loses its power, and boots\n") }
	:: d_step { isOpen || feeding || releasing -> endProcess(); printf("| vipd crashes and starts on a\n") }
#ifdef WITHOUT_WATCHDOG_LAZY_OPEN	/* a new process opens the device at once */
	:: d_step { armed && !isOpen -> isOpen = 1; printf("| a opens the device\n") }
#endif
#ifdef WITHOUT_WATCHDOG_NOTE		/* another instance takes a device that is not open */
	:: d_step { left > 0 && !isOpen -> feed(); printf("| another instance feeds\n") }
#endif
	:: d_step { !armed && !runs[0] && !lease[0] -> earlier = !earlier; printf("| a changes its release\n") }
	:: d_step { earlier && lease[0] && !runs[0] -> runs[0] = 1; printf("| a starts group 0 without a record\n") }

	/* The successor. */
#ifdef WITHOUT_WATCHDOG_SAME_TENURE	/* any record counts */
#define TRUSTED	true
#else
#define TRUSTED	current
#endif
#ifdef WITHOUT_WATCHDOG_RECORDED_TIMEOUT	/* b goes by its own file */
#define TIMEOUT	1
#else
#define TIMEOUT	recorded
#endif
	:: d_step { leaseOfB && !waiting && dirty && recorded > 0 && TRUSTED ->
		waiting = 1; remaining = WAIT(TIMEOUT); printf("| b reads the record, and waits %d\n", remaining) }
	:: d_step { leaseOfB && waiting && remaining == 0 -> printf("| b has waited\n"); assert(!runs[0]) }
	:: d_step { leaseOfB && !dirty && TRUSTED -> printf("| b reads that a is clean\n"); assert(!runs[0]) }
	od
}
