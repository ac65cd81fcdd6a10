/*
 * Spin model of vipd's lease protocol for two hosts, a and b, and a third vote W. W
 * is an object in a store with compare-and-set; it has no process and no clock. Run
 * test/model/run to check it.
 *
 * This is lease.pml, with the same names, for two members, plus what follows. The
 * code is in election/lease/stored.go and election/witness.
 *
 * The register. W's state is (term, vote, promise), where promise is the host to
 * which W's vote is promised in that term. Its log is omitted. Every version is
 * unique (a nonce). So a request in flight either names the latest version (VALID)
 * or never will again, and what a host has read is either the latest (`cur`) or
 * useless for a write. No counter is needed, and time and the number of writes are
 * unbounded.
 *
 * Writes. A write is sent at an instant on its sender's clock. It is applied at any
 * later time or never, even after the sender has crashed, and its response arrives
 * at any later time or never. Finding one's own write by reading is equivalent to a
 * late response. A read is one step: if the object changes before the response
 * arrives, the result is useless, which is equivalent to not reading. A retry by
 * the client library is a second write against the same version, so one of the two
 * fails.
 *
 * Modes. A host is `calm` (normal: its writes withdraw the promise, and W does not
 * count towards the lease) or `degraded` (each write renews the promise, and counts
 * for LW from its send time). The model switches at any time; the code switches
 * when the other host stops or resumes responding. Apart from a crash, `cut` is the
 * only way to become calm. A gate is never open for more than L from now, however
 * long the acknowledgements last; `extend` may run at any time.
 *
 * Time. L < G < T as in lease.pml: 1, 2, 3 or 2, 3, 4 ticks. Likewise LW < GW. With
 * -DDRIFT, in at most one of every G ticks some clocks do not advance. GW ticks on
 * one clock must be at least LW on the other, so for LW = 2, GW is 4 if G is 2, and
 * 3 if G is 3.
 *
 * Initial state: a has just been elected in term 1 by itself and b. With -DFOUNDED,
 * a group has just been bootstrapped with all three voters (founding.pml), and no
 * member has voted or led yet.
 */

#ifndef TERMS
#define TERMS 2		/* no candidate in a later term (before calm) */
#endif
#ifndef SLOTS
#define SLOTS 2		/* messages between hosts in flight or being answered; 2 at most */
#endif
#ifndef WRITES
#define WRITES 2	/* writes in flight or unanswered; 3 at most */
#endif
#ifndef L
#define L 1		/* lease granted by the other host's acknowledgement */
#endif
#define G (L + 1)	/* promise of a host */
#define T (L + 2)	/* detect */
#ifndef LW
#define LW 2		/* lease granted by a write */
#endif
#ifndef GW
#define GW (LW + 1)	/* how long the object must have been seen unchanged */
#endif
#define NOBODY 2

/* Options: -DDRIFT -DCRASH -DHANDOVER=<last term in which a switchover may start> -DCALM=<ticks> */

#define FOLLOWER 0
#define CANDIDATE 1
#define LEADER 2
#define DEAD 3

typedef Member {
	/* raft */
	unsigned term : 3;	/* on disk */
	unsigned vote : 2;	/* on disk: the candidate voted for in term */
	unsigned role : 2;
	/* rules */
	unsigned voted : 3;
	unsigned promisedTo : 2;
	unsigned promisedTerm : 3;
	unsigned promised : 3;	/* ticks remaining */
	unsigned quarantine : 3;
	unsigned abdicated : 3;
	unsigned obeyed : 3;
	unsigned heldTerm : 3;
	unsigned acked : 3;	/* what remains of L since the send time of the last acknowledged heartbeat */
	/* register */
	bit cur;		/* its last read is the latest version */
	unsigned seen : 3;	/* what remains of GW since that read, if it promises W's vote to the other host */
	bit degraded;
	unsigned ackedW : 3;	/* what remains of LW since the send time of its last write that counts */
#ifdef WITHOUT_VERSION
	bit watching;
#endif
	/* kernel */
	unsigned gate : 3;	/* ticks until it closes */
#ifdef CALM
	unsigned wait : 4;	/* ticks until the election timeout */
	unsigned left : 4;	/* what remains of 2 T since abdication */
	bit beat;		/* has called the other in this tick */
	bit wrote;		/* has written in this tick */
#endif
}
Member m[2];
#ifdef DRIFT
byte steady;	/* ticks until clocks may differ again */
#endif
#ifdef CALM
bit calm;	/* faults have stopped */
bit link;	/* once faults have stopped: the hosts can reach each other */
byte calmFor;	/* ticks */
bit recovered;
#endif

/* The object. */
byte wTerm = 1, wVote = NOBODY, wTo = NOBODY;

/* Messages between hosts, as in lease.pml. */
#define APPEND 1
#define ACK 2
#define ASK 3
#define VOTE 4
#define TAKEOVER 5
#define MSG(kind, from, term, left, flag)	((kind) | (from) << 3 | (term) << 4 | (left) << 7 | (flag) << 10)
#define KIND(x)		((x) & 7)
#define FROM(x)		(((x) >> 3) & 1)
#define TO(x)		(1 - FROM(x))
#define TERM(x)		(((x) >> 4) & 7)
#define LEFT(x)		(((x) >> 7) & 7)
#define FLAG(x)		(((x) >> 10) & 1)
int net[2];
int busy[2];	/* the RPC that Raft has accepted and the rules have yet to check */

/* Writes in flight. */
#define USED		1
#define DONE_BIT	2	/* applied; its response is in flight */
#define VALID_BIT	4	/* names the latest version or, if done, created it */
#define COUNTS_BIT	8	/* its sender remembers it and has not cut since */
#define CAS(from, kind, term, vote, to)	(USED | VALID_BIT | COUNTS_BIT | (from) << 4 | (kind) << 5 | (term) << 6 | (vote) << 9 | (to) << 11 | LW << 13)
#define IS(x, what)	(((x) & (what)) != 0)
#define WFROM(x)	(((x) >> 4) & 1)
#define WKIND(x)	(((x) >> 5) & 1)	/* 1: for a vote */
#define WTERM(x)	(((x) >> 6) & 7)
#define WVOTE(x)	(((x) >> 9) & 3)
#define WTO(x)		(((x) >> 11) & 3)
#define WLEFT(x)	(((x) >> 13) & 7)
int cas[3];

#ifdef SHORTEST
#define SCRATCH
#else
#define SCRATCH	hidden
#endif
SCRATCH int h, swap;
SCRATCH byte x, y, z, until, from, to, during;

#define NAME(i)		('a' + (i))
#define OTHER(i)	(1 - (i))
#define IN_FLIGHT	((net[0] != 0) + (net[1] != 0) + (busy[0] != 0) + (busy[1] != 0))
#define FULL		(IN_FLIGHT >= SLOTS)
#define WRITING		((cas[0] != 0) + (cas[1] != 0) + (cas[2] != 0))
#define WFULL		(WRITING >= WRITES)
#define EMPTY		(net[0] == 0 && busy[0] == 0 && busy[1] == 0 && cas[0] == 0)
#define OPEN(i)		(m[i].gate > 0)
#define ALIVE(i)	(m[i].role != DEAD)
#define CHECK		assert(!(OPEN(0) && OPEN(1)))
#define BIT(i, set)	(((set) >> (i)) & 1)

#ifdef CALM
#define FAULTS		(!calm)
#define LEARNS(i)	(calm -> EMPTY && link : m[i].role != FOLLOWER)
#define CALLS		(!calm || EMPTY && link)
#define FIRST(i)	(!calm || ALIVE(OTHER(i)) && !m[i].beat)
#define SILENT(i)	(calm && m[i].abdicated >= m[i].term && m[i].left == 0)
#define BEAT(i)		m[i].beat = calm
#define WROTE(i)	m[i].wrote = calm
#define HEARD(i)	m[i].wait = (calm -> T : 0)
#define RECOVERED	recovered = calm
#define MAY_WRITE(i)	(!calm || EMPTY && !m[i].wrote)
#else
#define FAULTS		true
#define LEARNS(i)	(m[i].role != FOLLOWER)
#define CALLS		true
#define FIRST(i)	true
#define SILENT(i)	false
#define BEAT(i)		skip
#define WROTE(i)	skip
#define HEARD(i)	skip
#define RECOVERED	skip
#define MAY_WRITE(i)	true
#endif

/* --- the network --- */

inline sorted() {
	if
	:: net[0] < net[1] -> swap = net[0]; net[0] = net[1]; net[1] = swap
	:: else
	fi
}

inline send(msg) {
	if
	:: !FULL -> net[1] = msg; sorted()
	:: else
	fi
}

#define HAS_TERM(x)	(KIND(x) == APPEND || KIND(x) == ASK || KIND(x) == TAKEOVER)
#ifdef WITHOUT_SEND_TIME
#define WORTHLESS(x)	false
#else
#define WORTHLESS(x)	(LEFT(x) == 0)
#endif

inline orderedW(k) {
	if
	:: cas[k] < cas[k+1] -> swap = cas[k]; cas[k] = cas[k+1]; cas[k+1] = swap
	:: else
	fi
}

/* Drop the messages that would be ignored on arrival, and the writes against an outdated version. */
inline tidied() {
	for (x : 0 .. 1) {
		h = net[x];
		if
		:: h != 0 && (HAS_TERM(h) && TERM(h) < m[TO(h)].term || KIND(h) == ACK && WORTHLESS(h) ||
			KIND(h) == VOTE && (TERM(h) != m[TO(h)].term || m[TO(h)].role != CANDIDATE)) -> net[x] = 0
		:: else
		fi
	}
	sorted();
	for (x : 0 .. 2) {
		h = cas[x];
		if
		:: h != 0 && IS(h, DONE_BIT) && (!IS(h, COUNTS_BIT) || WTERM(h) < m[WFROM(h)].heldTerm && WTERM(h) < m[WFROM(h)].term) -> cas[x] = 0
#ifndef WITHOUT_CONDITION
		:: h != 0 && !IS(h, DONE_BIT) && !IS(h, VALID_BIT) -> cas[x] = 0
#endif
		:: else
		fi
	}
	orderedW(0); orderedW(1); orderedW(0);
	h = 0
}

/* --- the rules, as in election/lease/protocol.go --- */

#define BOUND(i, id)	(m[i].promised > 0 && m[i].promisedTo != (id) && \
	(m[i].promisedTo == (i) || m[i].promisedTerm > m[i].obeyed))

#define ALLOWED(i, during, id, transfer)	(m[i].quarantine == 0 && (!BOUND(i, id) || \
	(transfer) && m[i].promisedTo != (i) && m[i].promisedTerm < (during)))

#define FOLLOWS(i, during)	(m[i].voted <= (during) && m[i].promisedTerm <= (during))

inline shut(i) {
	if
	:: OPEN(i) -> printf("| %c closes its gate\n", NAME(i))
	:: else
	fi;
	m[i].gate = 0;
	if
	:: m[i].promisedTo == i -> m[i].promised = 0
	:: else
	fi
}

#define ENDED(i)	(m[i].abdicated >= m[i].heldTerm)

#define LATER(p, q)	((p) > (q) -> (p) : (q))

inline extend(i) {	/* two of three voters: itself and the one whose acknowledgement lasts longer */
	if
	:: m[i].quarantine > 0 || m[i].voted > m[i].heldTerm || ENDED(i) || BOUND(i, i)
	:: else ->
		if
		:: m[i].term != m[i].heldTerm -> shut(i)
		:: else ->
			until = LATER(m[i].acked, m[i].ackedW);
			until = (until > L -> L : until);	/* its own vote counts for L from now */
			if
			:: until > m[i].gate ->
				m[i].gate = until;
#ifndef WITHOUT_OWN_PROMISE
				m[i].promisedTerm = m[i].heldTerm; m[i].promisedTo = i; m[i].promised = until;
#endif
				RECOVERED;
				printf("| %c holds the lease of term %d for %d more: its gate is open\n", NAME(i), m[i].heldTerm, until)
			:: else
			fi
		fi
	fi
}

inline begun(i, during) {
	if
	:: during > m[i].heldTerm -> m[i].heldTerm = during; m[i].acked = 0; m[i].ackedW = 0
	:: else
	fi
}

inline acknowledged(i, during, left) {	/* by the other host */
	if
	:: during < m[i].heldTerm
	:: else ->
		begun(i, during);
#ifdef WITHOUT_SEND_TIME
		m[i].acked = L;
#else
		m[i].acked = LATER(left, m[i].acked);
#endif
		extend(i)
	fi
}

inline written(i, during, left) {	/* by the store */
	if
	:: during < m[i].heldTerm
	:: else ->
		begun(i, during);
#ifdef WITHOUT_WRITE_TIME
		m[i].ackedW = LW;
#else
		m[i].ackedW = LATER(left, m[i].ackedW);
#endif
		extend(i)
	fi
}

inline promise(i, during, leader) {
	if
	:: OPEN(i) && m[i].heldTerm < during -> shut(i)
	:: else
	fi;
#ifdef WITHOUT_PROMISE
	m[i].promised = 0;
#else
	m[i].promised = G;
#endif
	m[i].promisedTerm = during; m[i].promisedTo = leader;
	HEARD(i)
}

/*
 * cut: from now on the lease depends only on the other host, and W's earlier
 * acknowledgements no longer count. Only then may the promise be withdrawn.
 */
inline cut(i) {
	printf("| %c is calm\n", NAME(i));
	m[i].degraded = 0;
#ifndef WITHOUT_CUT
	m[i].ackedW = 0;
	if
	:: m[i].gate > m[i].acked ->
		m[i].gate = m[i].acked;
		if
		:: m[i].promisedTo == i -> m[i].promised = m[i].gate
		:: else
		fi
	:: else
	fi;
#endif
#ifndef WITHOUT_EPOCH
	forgotten(i)
#endif
}

/* forgotten: responses to writes in flight no longer count. */
inline forgotten(i) {
	for (x : 0 .. 2) {
		if
		:: cas[x] != 0 && WFROM(cas[x]) == i -> cas[x] = cas[x] & ~COUNTS_BIT
		:: else
		fi
	}
}

/* --- Raft, as far as the proof depends on it --- */

inline follow(i, during) {
	if
	:: during > m[i].term -> m[i].term = during; m[i].vote = NOBODY
	:: else
	fi;
	m[i].role = FOLLOWER;
#ifdef WITHOUT_STAYS	/* a leader that steps down becomes calm without a cut */
	m[i].degraded = 0
#endif
}

inline stand(i) {
	m[i].term = m[i].term + 1; m[i].vote = i; m[i].role = CANDIDATE;
	HEARD(i);
	printf("| %c stands in term %d\n", NAME(i), m[i].term)
}

inline lead(i) {
	m[i].role = LEADER;
	printf("| %c leads in term %d\n", NAME(i), m[i].term)
}

/* --- steps of a member, as in lease.pml --- */

#ifdef WITHOUT_SERIAL
#define TAKES(i, msg)	(ALIVE(i) && (busy[i] == 0 || KIND(msg) > APPEND))
#define LEAVES(i, term)	(m[i].promisedTerm <= (term))
#else
#define TAKES(i, msg)	(ALIVE(i) && (busy[i] == 0 || KIND(msg) == ACK || KIND(msg) == VOTE))
#define LEAVES(i, term)	FOLLOWS(i, term)
#endif

inline judge_vote(i) {
	if
	:: ALLOWED(i, TERM(h), FROM(h), FLAG(h)) ->
		m[i].voted = LATER(m[i].voted, TERM(h));
		HEARD(i);
		printf("| %c votes for %c in term %d\n", NAME(i), NAME(FROM(h)), TERM(h));
		send(MSG(VOTE, i, TERM(h), 0, 0))
	:: else -> printf("| %c withdraws its vote for %c in term %d\n", NAME(i), NAME(FROM(h)), TERM(h))
	fi
}

inline receive(msg) {
	h = msg; from = FROM(h); to = TO(h); during = TERM(h);
	if
	:: KIND(h) == APPEND && FOLLOWS(to, during) && during >= m[to].term ->
		follow(to, during);
		busy[to] = h;
		printf("| %c takes a heartbeat of %c, term %d\n", NAME(to), NAME(from), during)
	:: KIND(h) == ACK ->
		printf("| %c is acknowledged by %c, term %d\n", NAME(to), NAME(from), during);
		acknowledged(to, during, LEFT(h))
	:: KIND(h) == ASK && during >= m[to].term && ALLOWED(to, during, from, FLAG(h)) ->
		if
		:: during > m[to].term -> follow(to, during)
		:: else
		fi;
		if
		:: m[to].vote == NOBODY || m[to].vote == from ->
			m[to].vote = from;
#ifdef WITHOUT_SERIAL
			judge_vote(to)
#else
			busy[to] = h
#endif
		:: else
		fi
	:: KIND(h) == VOTE && m[to].role == CANDIDATE && m[to].term == during -> lead(to)	/* two of three */
	:: KIND(h) == TAKEOVER && m[to].quarantine == 0 && during == m[to].term && m[to].voted <= during &&
		m[to].promisedTerm == during && m[to].promisedTo == from ->
		m[to].obeyed = during;
		printf("| %c obeys the take-over call that %c sent in term %d\n", NAME(to), NAME(from), during)
	:: else
	fi
}

inline judge(i) {
	h = busy[i]; busy[i] = 0;
	if
	:: KIND(h) == ASK -> judge_vote(i)
	:: KIND(h) == APPEND && LEAVES(i, TERM(h)) ->
		promise(i, TERM(h), FROM(h));
		printf("| %c acknowledges %c, term %d\n", NAME(i), NAME(FROM(h)), TERM(h));
		send(MSG(ACK, i, TERM(h), LEFT(h), 0))
	:: else -> printf("| %c withdraws its answer to %c, term %d\n", NAME(i), NAME(FROM(h)), TERM(h))
	fi
}

#define TRANSFER(i)	(m[i].term == m[i].obeyed + 1)

inline ask(i) {
	m[i].voted = LATER(m[i].voted, m[i].term);
	printf("| %c asks %c for its vote in term %d\n", NAME(i), NAME(OTHER(i)), m[i].term);
	send(MSG(ASK, i, m[i].term, 0, TRANSFER(i)))
}

inline heartbeat(i) {
	printf("| %c sends %c a heartbeat, term %d\n", NAME(i), NAME(OTHER(i)), m[i].term);
	send(MSG(APPEND, i, m[i].term, L, 0))
}

inline abdicate(i) {
	printf("| %c abdicates in term %d\n", NAME(i), m[i].term);
	m[i].abdicated = m[i].term;
#ifndef WITHOUT_CLOSING
	shut(i);
#endif
	m[i].degraded = 0; m[i].ackedW = 0; forgotten(i)
}

inline takeover(i) {
	printf("| %c sends %c a take-over call, term %d\n", NAME(i), NAME(OTHER(i)), m[i].term);
	send(MSG(TAKEOVER, i, m[i].term, 0, 0))
}

/* --- the register --- */

/*
 * A host, even a candidate, becomes degraded before it sends a promise: it may win
 * the other host's vote while that write is in flight, and must not then withdraw a
 * promise that it will count. A degraded host stays degraded until it cuts, even if
 * it steps down and campaigns again, so none of its writes withdraws a promise on
 * which a lease of an earlier term depends.
 */
#ifdef WITHOUT_VOTE
#define PROMISES(i)	skip
#define WINS(i, x)	m[i].degraded = (WTO(x) == (i))
#define MAY_WITHDRAW(i)	!m[i].degraded
#else
#define PROMISES(i)	m[i].degraded = 1
#define WINS(i, x)	skip
#ifdef WITHOUT_STAYS
#define MAY_WITHDRAW(i)	true
#else
#define MAY_WITHDRAW(i)	!m[i].degraded
#endif
#endif

/* VOTABLE: according to i's last read, W may vote for i in the term of its campaign. */
#ifdef WITHOUT_OBSERVATION
#define FREE(i)		true
#else
#define FREE(i)		(wTo == NOBODY || wTo == (i) || m[i].seen == 0)
#endif
#define VOTABLE(i, during)	(m[i].cur && ((during) > wTerm || (during) == wTerm && (wVote == NOBODY || wVote == (i))) && FREE(i))

inline read(i) {
	m[i].cur = 1;
#ifdef WITHOUT_VERSION
	if
	:: wTo == NOBODY || wTo == i -> m[i].seen = 0; m[i].watching = 0
	:: else ->
		if
		:: !m[i].watching -> m[i].watching = 1; m[i].seen = GW
		:: else
		fi
	fi;
#else
	m[i].seen = (wTo == NOBODY || wTo == i -> 0 : GW);
#endif
	printf("| %c reads W: term %d, promised to %c\n", NAME(i), wTerm, (wTo == NOBODY -> '-' : NAME(wTo)))
}

inline write(i, kind, during, vote, whom) {
	cas[2] = CAS(i, kind, during, vote, whom);
	orderedW(1); orderedW(0);
	WROTE(i);
	printf("| %c writes W: term %d, vote %c, promised to %c\n", NAME(i), during, (vote == NOBODY -> '-' : NAME(vote)), (whom == NOBODY -> '-' : NAME(whom)))
}

inline standin(i) {
	y = LATER(wTerm, m[i].term) + 1;
	write(i, 0, y, 3, NOBODY)
}

inline lands(k) {
	h = cas[k];
#ifdef WITHOUT_CONDITION
	if
	:: true ->
#else
	if
	:: IS(h, VALID_BIT) ->
#endif
		printf("| the write of %c lands: term %d, promised to %c\n", NAME(WFROM(h)), WTERM(h), (WTO(h) == NOBODY -> '-' : NAME(WTO(h))));
		wTerm = WTERM(h); wVote = WVOTE(h); wTo = WTO(h);
		for (x : 0 .. 2) {
			if
			:: cas[x] != 0 -> cas[x] = cas[x] & ~VALID_BIT
			:: else
			fi
		}
		for (x : 0 .. 1) {
			m[x].cur = 0;
#ifndef WITHOUT_VERSION
			m[x].seen = 0
#endif
		}
		cas[k] = (h | DONE_BIT | VALID_BIT)
	:: else -> cas[k] = 0
	fi
}

inline answered(k) {
	h = cas[k]; cas[k] = 0; from = WFROM(h); during = WTERM(h);
	if
	:: IS(h, VALID_BIT) -> m[from].cur = 1; m[from].seen = 0
	:: else
	fi;
	printf("| %c hears that its write of term %d has landed\n", NAME(from), during);
	if
	:: !IS(h, COUNTS_BIT)
	:: else ->
		if
		:: WKIND(h) && m[from].role == CANDIDATE && m[from].term == during ->
			lead(from);
			WINS(from, h)
		:: else
		fi;
		if
		:: WTO(h) == from && (!WKIND(h) || m[from].role == LEADER && m[from].term == during) -> written(from, during, WLEFT(h))
		:: else
		fi
	fi
}

/* A crash loses the in-memory state and unsent messages. Writes in flight may still be applied. */
inline crash(i) {
	printf("| %c crashes\n", NAME(i));
	m[i].role = DEAD; m[i].voted = 0; m[i].promisedTo = 0; m[i].promisedTerm = 0; m[i].promised = 0;
	m[i].quarantine = 0; m[i].abdicated = 0; m[i].obeyed = 0; m[i].heldTerm = 0; m[i].acked = 0; busy[i] = 0;
	m[i].cur = 0; m[i].seen = 0; m[i].degraded = 0; m[i].ackedW = 0;
#ifdef WITHOUT_VERSION
	m[i].watching = 0;
#endif
	for (x : 0 .. 1) {
		if
		:: net[x] != 0 && TO(net[x]) == i && (KIND(net[x]) == ACK || KIND(net[x]) == VOTE) -> net[x] = 0
		:: else
		fi
	}
	forgotten(i)
}

inline restart(i) {
	printf("| %c starts again\n", NAME(i));
	m[i].role = FOLLOWER; m[i].gate = 0;
#ifndef WITHOUT_QUARANTINE
	m[i].quarantine = T;
#endif
}

/* --- time --- */

#define LESS(n)		n = (n > 0 -> n - 1 : 0)

inline age_message(msg) {
	if
	:: KIND(msg) == APPEND && BIT(FROM(msg), z) && LEFT(msg) > 0 -> msg = msg - (1 << 7)
	:: KIND(msg) == ACK && BIT(TO(msg), z) && LEFT(msg) > 0 -> msg = msg - (1 << 7)
	:: else
	fi
}

inline tick(clocks) {
	z = clocks;
	printf("| tick\n");
	for (y : 0 .. 1) {
		if
		:: BIT(y, z) ->
			if
			:: m[y].gate == 1 -> printf("| the gate of %c closes\n", NAME(y))
			:: else
			fi;
			LESS(m[y].gate); LESS(m[y].promised); LESS(m[y].quarantine);
			LESS(m[y].acked); LESS(m[y].ackedW); LESS(m[y].seen);
#ifdef CALM
			LESS(m[y].wait); LESS(m[y].left); m[y].beat = 0; m[y].wrote = 0;
#endif
		:: else -> printf("| the clock of %c stands still\n", NAME(y))
		fi;
		age_message(busy[y]);
		age_message(net[y])
	}
	for (y : 0 .. 2) {
		if
		:: cas[y] != 0 && BIT(WFROM(cas[y]), z) && WLEFT(cas[y]) > 0 -> cas[y] = cas[y] - (1 << 13)
		:: else
		fi
	}
#ifdef DRIFT
	steady = (z != 3 -> G - 1 : (steady > 0 -> steady - 1 : 0));
#endif
#ifdef CALM
	calmFor = (calm -> calmFor + 1 : 0);
	assert(calmFor <= CALM);	/* a host must hold the lease by now */
#endif
}

/* --- when faults stop --- */

#ifdef CALM
/*
 * Liveness. Faults stop when nothing is in flight and a host is alive. From then on
 * the hosts are either connected or permanently partitioned, and the store responds
 * immediately. A leader that cannot reach the other host writes in each tick, and a
 * host with an outdated read reads immediately. A host campaigns when it has heard
 * nothing for T and could win two of three votes (the pre-vote). A lease must start
 * or be extended within CALM ticks.
 */
#define PREVOTE(i)	(link && ALIVE(OTHER(i)) && m[OTHER(i)].term <= m[i].term && ALLOWED(OTHER(i), m[i].term + 1, i, false))
#define READY(i)	(ALIVE(i) && m[i].role != LEADER && m[i].wait == 0 && m[i].term < 7 && \
	ALLOWED(i, m[i].term + 1, i, false) && (PREVOTE(i) || VOTABLE(i, m[i].term + 1)))
#define STANDS(i)	(READY(i) && ((i) == 0 || !READY(0)) && EMPTY)
#define PENDING(i)	(link && ALIVE(i) && ALIVE(OTHER(i)) && (m[OTHER(i)].term > m[i].term || FIRST(i) && \
	(m[i].role == LEADER && !SILENT(i) || m[i].role == CANDIDATE && ALLOWED(i, m[i].term, i, TRANSFER(i)))))
#define ALONE(i)	(!link || !ALIVE(OTHER(i)))
#define PENDING_W(i)	(ALIVE(i) && (!m[i].cur || wTerm > m[i].term || SILENT(i) && m[i].role == LEADER || !m[i].wrote && \
	(m[i].role == LEADER && ALONE(i) && m[i].abdicated < m[i].term && m[i].voted <= m[i].term && wTerm <= m[i].term || \
	m[i].role == CANDIDATE && ALLOWED(i, m[i].term, i, false) && VOTABLE(i, m[i].term))))
#define QUIET		(!calm || EMPTY && !READY(0) && !READY(1) && !PENDING(0) && !PENDING(1) && !PENDING_W(0) && !PENDING_W(1))
#define MAY_STAND(i)	(calm -> STANDS(i) : m[i].term < TERMS)
#define READS(i)	(!calm || EMPTY)
#define CHANGES(i)	(!calm)
#define IN_CALM_DEGRADES(i)	if :: calm && ALONE(i) -> m[i].degraded = 1 :: else fi
inline calmed(up) {
	printf("| faults stop, the hosts %s\n", (up -> 1 : 0));
	calm = 1; link = up; calmFor = 0;
	for (x : 0 .. 1) {
		m[x].wait = T; m[x].left = 2 * T; m[x].beat = 0; m[x].wrote = 0
	}
}
#else
#define QUIET		true
#define MAY_STAND(i)	(m[i].term < TERMS)
#define READS(i)	true
#define CHANGES(i)	true
#define IN_CALM_DEGRADES(i)	skip
#endif

/* --- everything that may happen --- */

#define DONE	tidied(); CHECK; h = 0; swap = 0; x = 0; y = 0; z = 0; until = 0; from = 0; to = 0; during = 0

#ifdef HANDOVER
#ifdef WITHOUT_CLOSING
#define MAY_CALL(i)	(m[i].term <= HANDOVER)
#else
#define MAY_CALL(i)	(m[i].abdicated == m[i].term)
#endif
#define HANDOVER_OF(i) \
	:: d_step { m[i].role == LEADER && m[i].abdicated < m[i].term && m[i].term <= HANDOVER && FAULTS -> abdicate(i); DONE } \
	:: d_step { m[i].role == LEADER && MAY_CALL(i) && !FULL && FAULTS -> takeover(i); DONE }
#else
#define HANDOVER_OF(i)
#endif

#ifdef CRASH
#define CRASH_OF(i) \
	:: d_step { ALIVE(i) && FAULTS -> crash(i); DONE } \
	:: d_step { !ALIVE(i) && FAULTS -> restart(i); DONE }
#else
#define CRASH_OF(i)
#endif

#ifdef WITHOUT_RENEWAL	/* reading one's own promise counts as a renewal */
#define EXTRA(i) \
	:: d_step { m[i].role == LEADER && m[i].degraded && m[i].cur && wTo == i && wTerm == m[i].term -> written(i, m[i].term, LW); DONE }
#elif defined(WITHOUT_WRITE)	/* a heartbeat to W is answered locally and counts */
#define EXTRA(i) \
	:: d_step { m[i].role == LEADER -> written(i, m[i].term, LW); DONE }
#else
#define EXTRA(i)
#endif

#ifdef CALM
#define SILENCE_OF(i) \
	:: d_step { m[i].role == LEADER && SILENT(i) && EMPTY -> printf("| %c makes way\n", NAME(i)); follow(i, m[i].term); DONE }
#else
#define SILENCE_OF(i)
#endif

#define MEMBER(i) \
	:: d_step { ALIVE(i) && ALLOWED(i, m[i].term + 1, i, false) && MAY_STAND(i) -> stand(i); DONE } \
	:: d_step { busy[i] != 0 -> judge(i); DONE } \
	:: d_step { m[i].role == CANDIDATE && !FULL && CALLS && FIRST(i) && ALLOWED(i, m[i].term, i, TRANSFER(i)) -> BEAT(i); ask(i); DONE } \
	:: d_step { m[i].role == LEADER && !FULL && CALLS && FIRST(i) && !SILENT(i) -> BEAT(i); heartbeat(i); DONE } \
	:: d_step { ALIVE(i) && ALIVE(OTHER(i)) && m[OTHER(i)].term > m[i].term && LEARNS(i) -> \
		printf("| %c learns of term %d\n", NAME(i), m[OTHER(i)].term); follow(i, m[OTHER(i)].term); DONE } \
	:: d_step { ALIVE(i) && !m[i].cur && READS(i) -> read(i); DONE } \
	:: d_step { ALIVE(i) && m[i].cur && wTerm > m[i].term -> printf("| %c learns of term %d\n", NAME(i), wTerm); follow(i, wTerm); DONE } \
	:: d_step { m[i].role == CANDIDATE && !WFULL && MAY_WRITE(i) && ALLOWED(i, m[i].term, i, false) && VOTABLE(i, m[i].term) -> \
		m[i].voted = LATER(m[i].voted, m[i].term); PROMISES(i); write(i, 1, m[i].term, i, i); DONE } \
	:: d_step { m[i].role == CANDIDATE && !WFULL && MAY_WRITE(i) && FAULTS && ALLOWED(i, m[i].term, i, false) && VOTABLE(i, m[i].term) && MAY_WITHDRAW(i) -> \
		m[i].voted = LATER(m[i].voted, m[i].term); write(i, 1, m[i].term, i, NOBODY); DONE } \
	:: d_step { m[i].role == LEADER && !WFULL && MAY_WRITE(i) && m[i].cur && wTerm <= m[i].term && m[i].voted <= m[i].term -> \
		IN_CALM_DEGRADES(i); \
		write(i, 0, m[i].term, (m[i].term > wTerm -> NOBODY : wVote), (m[i].degraded -> i : NOBODY)); DONE } \
	:: d_step { m[i].role == LEADER && !m[i].degraded && m[i].abdicated < m[i].term && CHANGES(i) -> \
		printf("| %c is degraded\n", NAME(i)); m[i].degraded = 1; DONE } \
	:: d_step { ALIVE(i) && m[i].degraded && CHANGES(i) -> cut(i); DONE } \
	:: d_step { ALIVE(i) && m[i].ackedW > m[i].gate && m[i].gate < L -> extend(i); DONE } \
	:: d_step { ALIVE(i) && m[i].role != LEADER && !m[i].degraded && m[i].cur && wTo == i && !WFULL && FAULTS -> \
		write(i, 0, wTerm, wVote, NOBODY); DONE } \
	HANDOVER_OF(i) CRASH_OF(i) EXTRA(i) SILENCE_OF(i) STANDIN_OF(i)

/*
 * A host whose log is behind W's campaigns on W's behalf, and W leads just long
 * enough to send it the entries. W opens no gate. What matters here is that it uses
 * up a term and a vote, and withdraws a promise that is no longer being renewed.
 */
#ifdef STANDIN
#define STANDIN_OF(i) \
	:: d_step { ALIVE(i) && m[i].role != LEADER && !WFULL && m[i].cur && FREE(i) && !m[i].degraded && FAULTS && \
		LATER(wTerm, m[i].term) < TERMS && ALLOWED(i, m[i].term + 1, NOBODY, false) -> \
		standin(i); DONE }
#else
#define STANDIN_OF(i)
#endif

#define MESSAGE(n) \
	:: d_step { net[n] != 0 && TAKES(TO(net[n]), net[n]) -> h = net[n]; net[n] = 0; sorted(); receive(h); DONE } \
	:: d_step { net[n] != 0 && TAKES(TO(net[n]), net[n]) && !FULL && FAULTS -> receive(net[n]); DONE } \
	:: d_step { net[n] != 0 && FAULTS -> net[n] = 0; DONE }

#define STORE(n) \
	:: d_step { cas[n] != 0 && !IS(cas[n], DONE_BIT) -> lands(n); DONE } \
	:: d_step { cas[n] != 0 && IS(cas[n], DONE_BIT) && ALIVE(WFROM(cas[n])) -> answered(n); DONE } \
	:: d_step { cas[n] != 0 && FAULTS -> cas[n] = 0; DONE }

#define TICK(clocks)	:: d_step { QUIET -> tick(clocks); DONE }

init {
	d_step {
		m[0].term = 1; m[1].term = 1;
#ifndef FOUNDED
		m[0].voted = 1; m[1].voted = 1;
		lead(0)
#endif
	}
#ifdef CALM
	{
#endif
	do
	MEMBER(0)
	MEMBER(1)
	MESSAGE(0)
	MESSAGE(1)
	STORE(0)
	STORE(1)
	STORE(2)
	TICK(3)
#ifdef DRIFT
#ifdef WITHOUT_DRIFT_BOUND
#define DRIFTS	true
#else
#define DRIFTS	(steady == 0)
#endif
	:: d_step { DRIFTS && QUIET -> tick(1); DONE }
	:: d_step { DRIFTS && QUIET -> tick(2); DONE }
#endif
#ifdef CALM
	:: d_step { !calm && EMPTY && (ALIVE(0) || ALIVE(1)) -> calmed(0); DONE }
	:: d_step { !calm && EMPTY && (ALIVE(0) || ALIVE(1)) -> calmed(1); DONE }
#endif
	od
#ifdef CALM
	} unless { recovered }
#endif
}
