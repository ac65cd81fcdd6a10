/*
 * Spin model of the terms of a pair whose hosts take over in turn without meeting. Run test/model/run to check it.
 * The code is in election/pair/term.go and election/castingvote/lead.go.
 *
 * Neither host knows the terms that the other has reached alone, so a takeover takes its term from the time of
 * day. A restore, a recovery and the margin of a takeover put the terms ahead of that. The hosts therefore agree
 * on a lead while they are in contact, and add it to the time (the rule "lead").
 *
 * Assumed: the clocks agree, and in a tick they advance by as many terms as a takeover and its election use.
 * pair.pml shows that safety needs neither.
 *
 * Property: each holder has a higher term than the last.
 *
 * With -DSPLIT, both hosts take over at any time and by any clocks, and are elected once after each takeover. Property:
 * they never hold in the same term, because each skips only to every second one until they meet. Not modelled:
 * `vipd restart`, which continues a lease in the very next term.
 */

#define TICKS	7
#define RATE	2	/* terms per tick */
#define MARGIN	5
#define JUMP	20

#define max(a, b)	((a) > (b) -> (a) : (b))

short clock, highest;
short term[2], lead[2];
bit repeats[2];		/* the last takeover is the host's own, and its peer has not adopted it */
bit holder;

inline hold(i) {
	term[i]++;
	printf("| %c holds in term %d\n", 'a' + i, term[i]);
	assert(term[i] > highest);
	highest = term[i];
	holder = i
}

inline raise(i) {
#ifdef WITHOUT_LEAD		/* the time of day alone */
	skip
#elif defined(WITHOUT_LEAD_MARGIN)	/* the lead covers the terms, but not a takeover's margin */
	lead[i] = max(lead[i], term[i] - clock)
#else
	lead[i] = max(lead[i], term[i] + MARGIN - clock)
#endif
}

inline meet(jump) {
	printf("| the hosts meet, and skip %d terms\n", jump);
	term[0] = highest + jump; term[1] = term[0];
	repeats[0] = 0; repeats[1] = 0;
	raise(0);
	lead[0] = max(lead[0], lead[1]); lead[1] = lead[0];
	highest = term[0]
}

inline take_over(i) {
	printf("| %c takes over\n", 'a' + i);
	term[i] = max(term[i] + (repeats[i] -> 1 : MARGIN), clock + lead[i]);
#ifndef WITHOUT_ONE_MARGIN	/* each takeover adds the margin */
	repeats[i] = 1;
#endif
	hold(i);
#ifdef WITHOUT_SHARED_LEAD	/* a host also raises the lead alone */
	raise(i)
#endif
}

#ifdef SPLIT

#define LAST	14

bit due[2];		/* the host has taken over, and is not elected yet */
short held[2];		/* the set of terms in which the host has held */

inline elect(i) {
	term[i]++;
#ifndef WITHOUT_OWN_TERMS	/* only the takeovers differ, and an election uses the next term */
	term[i] = term[i] + (term[i] % 2 == i);
#endif
	printf("| %c holds in term %d\n", 'a' + i, term[i]);
	held[i] = held[i] | 1 << term[i];
	assert(!(held[0] & held[1]))
}

active [2] proctype host() {
	do
	:: d_step { term[_pid] < LAST - 4 ->
		term[_pid]++; term[_pid] = term[_pid] + (term[_pid] % 2 != _pid); due[_pid] = 1;
		printf("| %c takes over in term %d\n", 'a' + _pid, term[_pid]) }
	:: d_step { term[_pid] < LAST - 4 -> term[_pid]++; printf("| %c skips a term\n", 'a' + _pid) }
	:: d_step { term[_pid] < LAST - 2 && due[_pid] -> elect(_pid); due[_pid] = 0 }
	:: break
	od
}

#else

init {
	meet(0);
	do
	:: clock < TICKS * RATE ->
		clock = clock + RATE; printf("| tick\n");
		if
		:: d_step { meet(0) }
		:: d_step { meet(JUMP) }
		:: d_step { take_over(0) }
		:: d_step { take_over(1) }
		:: d_step { hold(holder) }
		:: skip
		fi
	:: else -> break
	od
}

#endif
