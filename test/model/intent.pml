/*
 * Spin model of a pair in the mode available in which nobody holds, while the peer port is blocked and ARP passes.
 * Run test/model/run to check it. The code is in internal/daemon/takeover/intent.go.
 *
 * The probes of both hosts go unanswered, so both would take over. Each therefore tells the other of its intent, and
 * waits after it has heard one (the rule "intent"). pair.pml relies on the result: one host takes over at a time.
 *
 * A tick is one round of probes. A host sends at the start of a tick and decides at its end, and the steps of the two
 * hosts interleave freely within it. A slow host pauses between its rounds. Assumed: a packet arrives within its tick.
 *
 * Property: exactly one host takes over.
 */

#define PROBES	3	/* unanswered ones before a takeover */
#define START	8	/* the latest tick at which a host begins */
#define ELECT	7	/* the longest time from a takeover to the lease */
#define BIND	3	/* and from there to the first answer for the VIP */
#define PAUSE	2	/* the longest pause after which the earlier probes still count */
#define LIMIT	60

#ifdef WITHOUT_UNEQUAL_WAITS	/* both hosts wait equally long */
#define WAIT(i)	6
#else
#define WAIT(i)	((i) -> 15 : 6)
#endif

byte now;
byte next[2];		/* the tick of the host's next step */
byte waits[2];		/* until this tick, because of an intent of its peer */
bit took[2], bound[2];

inline tell() {
#ifndef WITHOUT_INTENT		/* the probes alone decide */
	waits[1 - i] = now + WAIT(1 - i);
#endif
	skip
}

inline tick() { next[i]++; now == next[i] }

proctype host(bit i) {
	byte misses, n;
	bit told;
	now == next[i];
	do
	:: bound[1 - i] -> printf("| %c sees its peer hold\n", 'a' + i); goto done
	:: d_step { !bound[1 - i] -> told = (misses > 0 && now >= waits[i]); misses = (misses < PROBES -> misses + 1 : misses) };
		if :: told -> tell() :: else fi;
		tick();
		if
		:: told && misses == PROBES && now >= waits[i] -> break
		:: else
		fi;
		select(n : 0 .. PAUSE);
		next[i] = next[i] + n;
		n = 0;
		now == next[i]
	od;
	atomic { took[i] = 1; printf("| %c takes over\n", 'a' + i); assert(!took[1 - i]) };
	do
	:: n < ELECT -> n++;
#ifndef WITHOUT_LASTING_INTENT	/* the intents end with the takeover */
		tell();
#endif
		tick()
	:: break
	od;
	n = 0;
	do
	:: n < BIND -> n++; tick()
	:: break
	od;
	bound[i] = 1; printf("| %c answers for the VIP\n", 'a' + i);
done:	next[i] = 255
}

init {
	byte n;
	select(n : 0 .. START); next[0] = n;
	select(n : 0 .. START); next[1] = n;
	run host(0); run host(1);
	do
	:: d_step { now < LIMIT && now < next[0] && now < next[1] -> now++; printf("| tick\n") }
	:: now == LIMIT -> break
	od;
	assert(bound[0] + bound[1] == 1)
}
