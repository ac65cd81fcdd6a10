/*
 * Spin model of access control on a follower that may lag behind its cluster. Run
 * test/model/run to check it.
 *
 * Members a, b and c join and leave, one at a time. The follower learns of changes
 * only from the leader, late, and sometimes of changes that are never committed. It
 * may restart at any time, and then knows only its log. Meanwhile it is called by
 * the leader, by members, by removed members, and by c while it has only a join
 * certificate. The rules are access.admits and Node.ifMember in package election.
 *
 * Properties, checked at each call:
 * - The leader is admitted; otherwise the follower would lag forever.
 * - A caller with only a join certificate is not admitted, nor is one whose removal
 *   the follower has learned of.
 * - Commands are accepted only from members that the follower knows.
 */

#define has(set, x)	(((set) >> (x)) & 1)
#define with(set, x)	((set) | (1 << (x)))
#define without(set, x)	((set) & ~(1 << (x)))

/* Committed state. */
byte in = 3;	/* bit mask of the members other than the follower */
byte were = 3;	/* have been members */
byte told = 3;	/* have received the log, and so have a member certificate */
byte gone;	/* recorded as removed */
byte leader;

/* An uncommitted entry. */
#define NONE 0
#define ADD 1
#define REMOVE 2
#define RECORD 3	/* of a removal */
#define BOTH 4		/* removal and record at once */
byte entry, whom;

/* The follower's state. */
byte known = 3;		/* members in the latest configuration in its log */
byte written;		/* removals recorded in its log */
byte remembers;		/* removals that it knows of */
byte heard;		/* removals that it was told are committed; not used by any rule */

#ifdef WITHOUT_KIND	/* a join certificate is treated as a member certificate */
#define certified(x)	true
#else
#define certified(x)	has(told, x)
#endif
#ifdef WITHOUT_TRUST	/* only those that the follower knows may lead it */
#define admits(x)	(certified(x) && has(known, x))
#else
#define admits(x)	(certified(x) && (has(known, x) || !has(remembers, x)))
#endif
#ifdef WITHOUT_MEMBERS	/* any host that may lead may also send commands */
#define orders(x)	admits(x)
#else
#define orders(x)	(certified(x) && has(known, x))
#endif

inline any(x) { if :: x = 0 :: x = 1 :: x = 2 fi }

inline elect() {
	any(leader);
	if
	:: has(in, leader)
	:: else -> leader = (has(in, 0) -> 0 : (has(in, 1) -> 1 : 2))
	fi
}

/* The leader starts a membership change. It never removes itself. */
inline begin() {
	any(whom);
	if
	:: !has(were, whom) -> entry = ADD; told = with(told, whom); printf("| %d is to join\n", whom)
	:: has(in, whom) && whom != leader -> entry = REMOVE; printf("| %d is to be removed\n", whom)
	:: !has(in, whom) && has(were, whom) && !has(gone, whom) -> entry = RECORD; printf("| the removal of %d goes on record\n", whom)
#ifdef WITHOUT_ORDER	/* a removal is recorded before it is committed */
	:: has(in, whom) && whom != leader -> entry = BOTH; printf("| %d is to be removed, with the record\n", whom)
#endif
	:: else -> entry = NONE
	fi
}

inline settle() {
	if
	:: entry == ADD -> in = with(in, whom); were = with(were, whom)
	:: entry == REMOVE -> in = without(in, whom)
	:: entry == RECORD -> gone = with(gone, whom)
	:: entry == BOTH -> in = without(in, whom); gone = with(gone, whom)
	fi;
	printf("| that is final\n");
	entry = NONE
}

/* The leader replicates: the follower then has its log and knows what is committed. */
inline follow() {
	printf("| %d leads and calls the follower\n", leader);
	assert(admits(leader));
	known = in; written = gone; remembers = remembers | gone; heard = gone;
	if
	:: entry == ADD -> known = with(known, whom)
	:: entry == REMOVE || entry == BOTH -> known = without(known, whom)
	:: else
	fi;
	if
	:: entry == RECORD || entry == BOTH -> written = with(written, whom)
	:: else
	fi
}

inline call() {
	any(caller);
	if
	:: !has(told, caller) || has(heard, caller) ->
		printf("| %d calls the follower, and is no member\n", caller);
		assert(!admits(caller) && !orders(caller))
	:: else ->
		printf("| %d gives the follower an order\n", caller);
		assert(!orders(caller) || has(known, caller))
	fi;
	caller = 0
}

active proctype cluster() {
	byte caller;
	do
	:: atomic { entry == NONE -> begin() }
	:: atomic { entry != NONE -> settle() }
	:: atomic { entry != NONE -> entry = NONE; elect(); printf("| that is lost with its leader; %d leads\n", leader) }
	:: atomic { entry == NONE -> elect() }
	:: atomic { follow() }
	:: atomic { call() }
#ifdef WITHOUT_LOG	/* the log is not scanned for removals at startup */
	:: atomic { remembers = 0; printf("| the follower restarts\n") }
#else
	:: atomic { remembers = written; printf("| the follower restarts\n") }
#endif
	od
}
