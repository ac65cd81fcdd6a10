/*
 * Spin model of terms and votes that stay in memory (Rule "reservation"). Run
 * test/model/run to check it. The code is in election/lease/ballot.go and reservation.go.
 *
 * To reserve a term, a member writes the term after it to its disk. It then enters any
 * term up to the reserved one, and votes in it, without a write: after a crash it would
 * start above them. Later it settles, in three steps: it ends the reservation, writes its
 * true vote, and writes its true term.
 *
 * A member may crash between any two steps. A write is atomic, so one that a crash tears
 * has either happened or not. A request may arrive at any later time, or several times.
 * Logs and the lease only forbid votes, and are left out. The candidates are a and b.
 *
 * Options:
 *   -DRESTART  b replaces its process, and passes its memory on in a record.
 *   -DRESTORE  b's disk is replaced by an earlier copy.
 *   -DSTORE    c is a witness in a store. It writes everything, and never crashes.
 *   -DOLD      c runs a release without reservations. A downgrade to it is like a crash.
 *
 * Properties, on which Raft and the lease rely:
 *   - A member votes for at most one candidate in a term.
 *   - It never votes or follows a leader in a term before one in which it has done so.
 *   - A term has at most one leader.
 */

#define TERMS	3
#define NOBODY	3
#define NAME(i)	('a' + (i))

typedef Member {
	unsigned storedTerm : 3;	/* on the disk */
	unsigned storedIn : 3;		/* the term of the stored vote */
	unsigned storedFor : 2;
	unsigned term : 3;		/* in memory: what Raft believes */
	unsigned votedIn : 3;
	unsigned votedFor : 2;
	unsigned reserved : 3;		/* the last term that needs no write; 0 if there is none */
	unsigned settling : 2;		/* the writes that settling has yet to make */
	unsigned actedIn : 3;		/* history: the last term in which it has voted or followed */
	unsigned actedFor : 2		/* and whom it has voted for in that term */
}
Member m[3];
byte asks[TERMS + 1];		/* by term: bit mask of the candidates whose requests have left */
byte leader[TERMS + 1];		/* by term: 1 + the leader; 0 if there is none */

#ifdef RESTORE
bit copied, restored;
byte copyTerm, copyIn, copyFor;
bit marked;			/* b has acted in a term that the copy does not rule out */
#endif

#if defined(STORE) || defined(OLD)
#define RESERVES(i)	((i) != 2)
#else
#define RESERVES(i)	true
#endif
#ifdef STORE
#define IS_HOST(i)	((i) != 2)
#else
#define IS_HOST(i)	true
#endif

#ifdef WITHOUT_HIGHER_TERM
#define ABOVE(t)	(t)
#else
#define ABOVE(t)	((t) + 1)
#endif

#ifdef WITHOUT_RESERVED_LIMIT
#define IN_MEMORY(i, t)	(m[i].reserved != 0)
#else
#define IN_MEMORY(i, t)	((t) <= m[i].reserved)
#endif

/* Raft's own writes wait while the member settles. */
#define FREE(i)		(m[i].settling == 0)

inline enter(i, t) {
	if
	:: !IN_MEMORY(i, t) -> m[i].storedTerm = t; m[i].reserved = 0
	:: else
	fi;
	m[i].term = t;
	printf("| %c enters term %d\n", NAME(i), t)
}

/* act records an answer or a request that leaves member i in its term. */
inline act(i, candidate) {
	assert(m[i].term >= m[i].actedIn);
	if
	:: m[i].term > m[i].actedIn -> m[i].actedIn = m[i].term; m[i].actedFor = NOBODY
	:: else
	fi;
	if
	:: candidate != NOBODY -> assert(m[i].actedFor == NOBODY || m[i].actedFor == candidate); m[i].actedFor = candidate
	:: else
	fi;
#ifdef RESTORE
	marked = marked || (i == 1 && copied && m[i].term >= copyTerm)
#endif
}

inline vote(i, candidate) {
	m[i].votedIn = m[i].term; m[i].votedFor = candidate;
	if
	:: !IN_MEMORY(i, m[i].term) -> m[i].storedIn = m[i].term; m[i].storedFor = candidate
	:: else
	fi;
	printf("| %c votes for %c in term %d\n", NAME(i), NAME(candidate), m[i].term);
	act(i, candidate)
}

/* load starts a process from the disk alone. */
inline load(i) {
	m[i].term = m[i].storedTerm; m[i].votedIn = m[i].storedIn; m[i].votedFor = m[i].storedFor;
	m[i].reserved = 0; m[i].settling = 0
}

inline write_vote(i) {
	m[i].storedIn = m[i].votedIn; m[i].storedFor = m[i].votedFor;
	printf("| %c writes its true vote\n", NAME(i))
}

inline write_term(i) {
	m[i].storedTerm = m[i].term;
	printf("| %c writes its true term\n", NAME(i))
}

#ifdef WITHOUT_VOTE_FIRST
#define FIRST_WRITE(i)	write_term(i)
#define SECOND_WRITE(i)	write_vote(i)
#else
#define FIRST_WRITE(i)	write_vote(i)
#define SECOND_WRITE(i)	write_term(i)
#endif

#ifdef WITHOUT_END_FIRST
#define END_EARLY(i)	skip
#else
#define END_EARLY(i)	m[i].reserved = 0
#endif
#define WAITS(i, t)	(!FREE(i) && !IN_MEMORY(i, t))

#define MAY_VOTE(i, c)	(m[i].votedIn < m[i].term || m[i].votedFor == (c))
#define ASKED(c, t)	((asks[t] >> (c)) & 1)
#define IS_CANDIDATE(c, t)	(m[c].term == (t) && m[c].votedIn == (t) && m[c].votedFor == (c))

#define GRANT(i, c) \
	:: d_step { m[i].term <= TERMS && ASKED(c, m[i].term) && MAY_VOTE(i, c) && !WAITS(i, m[i].term) -> \
		vote(i, c); \
		if \
		:: IS_CANDIDATE(c, m[i].term) -> \
			printf("| %c leads in term %d\n", NAME(c), m[i].term); \
			assert(leader[m[i].term] == 0 || leader[m[i].term] == 1 + c); leader[m[i].term] = 1 + c \
		:: else \
		fi }

#define IN_TERM(i, t) \
	:: d_step { (t) > m[i].term && !WAITS(i, t) -> enter(i, t) } \
	:: d_step { RESERVES(i) && FREE(i) && (t) > m[i].term && (t) > m[i].reserved -> \
		m[i].storedTerm = (ABOVE(t) > m[i].storedTerm -> ABOVE(t) : m[i].storedTerm); m[i].reserved = t; \
		printf("| %c reserves term %d\n", NAME(i), t) }

#ifdef WITHOUT_FORGETTING
/* The new process takes its stored term for a reservation, and goes back to the term before. */
#define AFTER_CRASH(i)	if :: m[i].storedTerm > m[i].storedIn + 1 -> m[i].term--; m[i].reserved = m[i].term :: else fi
#else
#define AFTER_CRASH(i)	skip
#endif

#define MEMBER(i, j, k) \
	IN_TERM(i, 2) IN_TERM(i, 3) GRANT(i, j) GRANT(i, k) \
	:: d_step { (i) != 2 && m[i].term <= TERMS && m[i].votedIn < m[i].term && !WAITS(i, m[i].term) -> \
		vote(i, i); asks[m[i].term] = asks[m[i].term] | 1 << (i) } \
	:: d_step { m[i].term <= TERMS && leader[m[i].term] != 0 -> \
		printf("| %c follows the leader of term %d\n", NAME(i), m[i].term); act(i, NOBODY) } \
	:: d_step { m[i].reserved != 0 && m[i].settling == 0 -> END_EARLY(i); m[i].settling = 2; printf("| %c settles\n", NAME(i)) } \
	:: d_step { m[i].settling == 2 -> FIRST_WRITE(i); m[i].settling = 1 } \
	:: d_step { m[i].settling == 1 -> SECOND_WRITE(i); m[i].settling = 0; m[i].reserved = 0 } \
	:: d_step { IS_HOST(i) -> printf("| %c crashes and starts again\n", NAME(i)); load(i); AFTER_CRASH(i) }

#define MAX(x, y)	((x) > (y) -> (x) : (y))

init {
	byte i;
	d_step {
		for (i : 0 .. 2) {
			m[i].storedTerm = 1; m[i].storedIn = 1; m[i].storedFor = 0; m[i].actedIn = 1; m[i].actedFor = 0;
			load(i)
		}
		i = 0; asks[1] = 1; leader[1] = 1
	}
	do
	MEMBER(0, 1, 2)
	MEMBER(1, 2, 0)
	MEMBER(2, 0, 1)
#ifdef RESTART
	/* The record has the term and the vote. The new process uses them if its disk has a later term. */
	:: d_step { m[1].storedTerm > m[1].term ->
		printf("| b replaces its process\n");
		m[1].reserved = m[1].storedTerm - 1; m[1].settling = 0;
#ifdef WITHOUT_RECORDED_VOTE
		m[1].votedIn = m[1].storedIn; m[1].votedFor = m[1].storedFor
#endif
	}
#endif
#ifdef RESTORE
	:: d_step { !copied -> copied = 1; copyTerm = m[1].storedTerm; copyIn = m[1].storedIn; copyFor = m[1].storedFor;
		printf("| b's disk is copied\n") }
	/* Rule "restore" keeps a member whose marks show the restore out of the terms that it has lost (restore.pml). */
	:: d_step { copied && !restored ->
		printf("| b is restored\n");
		restored = 1; m[1].storedTerm = copyTerm; m[1].storedIn = copyIn; m[1].storedFor = copyFor;
#ifndef WITHOUT_SKIPPED_TERMS
		if
		:: marked -> m[1].storedTerm = MAX(copyTerm, m[1].actedIn) + 1
		:: else
		fi;
#endif
		load(1)
	}
#endif
	od
}
