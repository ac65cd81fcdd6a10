/*
 * Spin model of bootstrapping a group in a cluster of two hosts, a and b, and a
 * witness W in an object store. Run test/model/run to check it.
 *
 * The cluster's leader records the group's ID and its initial voters, the founders.
 * Each founder starts its log with an entry that lists them. The founders then hold
 * their first election; witness.pml with -DFOUNDED continues from there. The code
 * is in election/member/founding.go and election/group.go.
 *
 * A write to the store may be applied without a response, and an object may be
 * deleted. A host may fail permanently, and may lag behind the cluster's
 * membership.
 *
 * Properties:
 * - All logs of the group start with the same entry.
 * - The first election has at most one winner.
 * - The voters that are up at bootstrap can elect a leader.
 * - If the store responded, they still can after either host fails.
 */

#define W		2
#define HOSTS		3	/* sets of voters are bit masks */
#define ALL		7
#define has(set, x)	(((set) >> (x)) & 1)
#define count(set)	(has(set, 0) + has(set, 1) + has(set, 2))
#define majority(some, of)	(2 * count((some) & (of)) > count(of))

byte up = HOSTS;
byte id;		/* the group ID that is, or will be, recorded */
byte founders;		/* as recorded; 0: not bootstrapped yet */
byte first[2];		/* the voters in the first entry of a host's log; 0: not begun */
byte votes[2];		/* the votes that each host has received */
byte voted;		/* the hosts that have voted */

/* The objects, by the ID of the group. */
bit exists[2];
byte entry[2];		/* the voters in the first entry; 0: an empty log, which cannot vote */
bit spent[2];		/* has voted */

#define able		(up | (exists[id] && entry[id] != 0 -> 1 << W : 0))
#define wins(x)		(first[x] != 0 && majority(votes[x], first[x]))

inline create() {
	exists[id] = 1; spent[id] = 0;
#ifdef WITHOUT_FIRST_ENTRY
	entry[id] = 0
#else
	entry[id] = ALL
#endif
}

inline found() {
	if
	:: create();
#ifdef WITHOUT_WITNESS
		founders = HOSTS;
#else
		founders = ALL;
#endif
		printf("| the store has made the object; the founders are %d\n", founders);
		assert(majority(able, founders));
		assert(up != HOSTS || majority(able & ~1, founders) && majority(able & ~2, founders))
#ifdef WITHOUT_ELECTABLE
	:: true ->
#else
	:: majority(up, HOSTS) ->
#endif
		if
		:: create(); printf("| the object is made, and the answer is lost\n")
		:: printf("| the store does not answer\n")
		fi;
#ifndef WITHOUT_NEW_ID
		id = 1;
#endif
		founders = HOSTS;
		printf("| the hosts alone are the founders\n");
		assert(majority(able, founders))
	fi
}

inline begin(x) {
	if
	:: first[x] = founders
#ifdef WITHOUT_RECORD	/* a host uses its own view of the cluster's voters */
	:: first[x] = HOSTS
#endif
	fi;
	printf("| %c begins its log with the voters %d\n", 'a' + x, first[x])
}

inline vote(voter, x) {
	votes[x] = votes[x] | (1 << voter);
	printf("| voter %d votes for %c\n", voter, 'a' + x)
}

#define HOST(x)	\
	:: atomic { up == HOSTS -> up = 1 << (1 - x); printf("| %c is lost\n", 'a' + x) } \
	:: atomic { has(up, x) && founders != 0 && first[x] == 0 -> begin(x) } \
	:: atomic { has(up, x) && first[x] != 0 && !has(voted, x) -> voted = voted | (1 << x); vote(x, x) } \
	:: atomic { has(up, x) && first[x] != 0 && !has(voted, x) && has(votes[1 - x], 1 - x) -> voted = voted | (1 << x); vote(x, 1 - x) } \
	:: atomic { has(up, x) && has(votes[x], x) && has(first[x], W) && has(able, W) && !spent[id] -> spent[id] = 1; vote(W, x) }

#define same(p, q)	((p) == 0 || (q) == 0 || (p) == (q))

active proctype group() {
	do
	:: atomic { founders == 0 -> found() }
	HOST(0)
	HOST(1)
	:: atomic { exists[id] -> exists[id] = 0; entry[id] = 0; printf("| the object is deleted\n") }
#ifdef WITHOUT_OBJECT_FIRST	/* a founder makes the object when it finds none */
	:: atomic { has(founders, W) && !exists[id] -> create(); printf("| a founder makes the object\n") }
#endif
	:: assert(!(wins(0) && wins(1)) && same(first[0], first[1]) && same(first[0], entry[id]) && same(first[1], entry[id]))
	od
}
