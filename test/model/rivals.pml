/*
 * Spin model of how the two holders of a pair become one. Run test/model/run to check it. pair.pml shows that
 * either outcome is safe; this model shows that there is one, and that a holder remains.
 *
 *   (none)     The hosts exchange reports: the rule "outbid", in election/pair/standing.go. Their terms are in
 *              any order, and what ranks them changes between any two reports.
 *   -DBLOCKED  The peer port is blocked, and each sees the other answer for the VIP: the rule "turns", in
 *              internal/daemon/takeover/release.go. A probe and its effect are separate steps within one tick.
 */

bit holds[2] = 1;

#ifndef BLOCKED

byte term[2];
byte outbid[2];		/* the term that the host has outbid */
byte bids;

#ifdef WITHOUT_OUTBID		/* the higher term wins */
#define PREVAILS	false
#elif defined(WITHOUT_ONE_DECISION)	/* each host decides for itself */
#define PREVAILS	(holds[i] && (!holds[1 - i] || better))
#else
#define PREVAILS	(holds[i] && (!holds[1 - i] || better && outbid[1 - i] != term[i]))
#endif

init {
	bit i, better;
	if :: holds[0] = 0 :: holds[1] = 0 :: skip fi;
	term[0] = 1; term[1] = 2;
	do
	:: term[0] == term[1] -> break
	:: else ->
		i = term[1] < term[0];	/* only the host with the lower term has something to decide */
		if :: better = 0 :: better = 1 fi;
		if
		:: PREVAILS -> outbid[i] = term[1 - i]; term[i] = term[1 - i] + 1; bids++; printf("| %c outbids\n", 'a' + i)
		:: else -> holds[i] = 0; term[i] = term[1 - i]; printf("| %c yields\n", 'a' + i)
		fi;
		assert(bids <= 1)
	od;
	assert(holds[0] + holds[1] == 1)
}

#else

/* A tick is a tenth of detect. */
#define INTERVAL	5	/* between two probes that find nobody */
#define TURN		7
#define TURNS		6
#define LIMIT		50

byte now;
byte turn[2];
byte next[2];		/* the time of the next probe */
bit met[2];		/* the host has seen its rival, and waits for its turn */

proctype host(bit i) {
	bit seen;
	do
	:: now == next[i] ->
		seen = holds[1 - i];
#ifdef WITHOUT_LAST_LOOK	/* one sighting is enough */
		seen = seen || met[i];
#endif
		if
		:: d_step { seen && met[i] -> holds[i] = 0; next[i] = 255; printf("| %c releases\n", 'a' + i); assert(holds[1 - i]) }
		:: d_step { seen && !met[i] -> met[i] = 1; next[i] = now + turn[i] * TURN; printf("| %c sees its rival\n", 'a' + i) }
		:: d_step { !seen -> assert(met[i]); next[i] = 255 }	/* it knows that it has to announce the VIP */
		fi
	od
}

init {
	byte n;
	select(n : 1 .. TURNS); turn[0] = n;
	select(n : 1 .. TURNS); turn[1] = n;
#ifndef WITHOUT_TURNS		/* both hosts may wait equally long */
	turn[0] != turn[1];
#endif
	select(n : 0 .. INTERVAL); next[0] = n;
	select(n : 0 .. INTERVAL); next[1] = n;
	run host(0); run host(1);
	do
	:: d_step { now < LIMIT && now < next[0] && now < next[1] -> now++; printf("| tick\n") }
	:: now == LIMIT -> break
	od;
	assert(holds[0] + holds[1] == 1)
}

#endif
