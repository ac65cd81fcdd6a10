/*
 * Spin model of a pair: two hosts and the casting vote of one group. Run test/model/run to
 * check it. The code is in election/pair and election/castingvote.
 *
 * A daemon can be killed between any two steps, and its gate stays open. Any ledger that
 * a host has ever told can arrive at any time, so messages are lost, late and duplicated.
 * The clocks are arbitrary: a later takeover can have the lower term. lease.pml shows that
 * a promise outlasts the lease that rests on it, so here a lease is only the set of
 * members on which it rests, and expires at any time.
 *
 *   (none)       the mode confirm: never two open gates. A confirmation is true.
 *   -DFENCE      the mode fence: the same, and a split switches off one host at most, even
 *                if that boots again. Assumed: the split lasts while an agent runs, and
 *                the hosts' turns do not overlap, which fence.pml shows.
 *   -DAVAILABLE  the mode available, where a ground proves nothing: hosts that have
 *                exchanged their ledgers have one open gate at most.
 *   -DPROBE      with AVAILABLE: never two open gates, if the probe sees the gate of a
 *                peer that is eligible, one host probes at a time, and the peer's takeover
 *                has led to a lease or is too old by then.
 *   -DONEWAY     a host also takes over from a running peer, with its consent, and suspends and
 *                resumes its votes at any time: never two open gates.
 *   -DGROW       the vote is removed, and a third host joins.
 *   -DLOG        terms and entries instead of gates: only a takeover loses a committed
 *                entry, and the hosts never both discard their logs. The loser rewinds its log
 *                and can take over with the rest, or else discards it because of a snapshot.
 *   -DRESTORE    with LOG: a host is restored from a backup, and has heard that from its peer.
 *                It leads only once it has the peer's log, or after a takeover.
 */

#ifndef MOVES
#define MOVES 2		/* after each takeover; at most 3 */
#endif
#ifndef TAKEOVERS
#define TAKEOVERS 2	/* at most 2 */
#endif
#ifndef TERMS
#define TERMS 2		/* at most 3 */
#endif

/* A ledger is a number, and the higher one wins: the takeover's term, its host, and the number of the move. */
#define LEDGER(t, k)	(8 * (t) + 4 * (1 - (k)))
#define LEDGERS		(8 * TAKEOVERS + 8)
#define TAKEOVER(v)	((v) / 4)
#define MOVE(v)		((v) % 4)
#define KEEPER(v)	((1 + TAKEOVER(v) + MOVE(v)) % 2)

#define ON_PEER 1
#define ON_VOTE 2
#define ON_THIRD 4

#define SOUGHT 1
#define FOUND 2

typedef Host {
	bit up;
	byte gate;	/* the members on which its deadline rests */
	bit released;	/* it is ineligible and has removed the VIPs, so no probe sees its gate */
	/* in memory */
	bit met;	/* it has met its peer or taken over */
	bit suspended;	/* it has given that up by itself, and nothing else has happened to its takeover */
	bit giving;
	byte answer;	/* on the way: to its own call, or the peer's call that echoes its nonce */
	byte ground;
	bit recent;	/* its takeover is not too old to let the vote start a lease */
	bit used;	/* it has had a lease since that recent takeover */
	bit follows;	/* it takes the peer for the leader */
	bit leads;
	/* on its disk */
	byte ledger = LEDGER(0, 0);
	bit ended;	/* its log has the removal of the vote */
	byte term;
	byte log;	/* a set with a bit for each term and host, so the greater log is the newer */
	byte doomed;	/* the entries that it has to remove */
	bit emptied;	/* it has discarded its log, and has not caught up */
	bit behind;	/* it knows that its log is from a backup */
	/* elsewhere */
	int told = 1 << LEDGER(0, 0);	/* the set of ledgers that it has sent */
	bit agent;	/* its fence agent runs */
}
Host h[2];
byte takeovers;
byte old;

bit split;
bit victim[2];		/* it was switched off in this split */
bit sure;		/* b knows that a keeps the vote, and has no reason to give it */
bit third;

byte best = TAKEOVER(LEDGER(0, 0));	/* the takeover that wins in the end */
byte committed;		/* the entries that must survive */
byte lastTerm[LEDGERS], lastLog[LEDGERS];	/* what a move or takeover carries */

#define i		_pid
#define me		h[i]
#define peer		h[1 - i]
#define NAME		('a' + i)
#define AGREED		(TAKEOVER(h[0].ledger) == TAKEOVER(h[1].ledger))
#define CONNECTED	(me.up && peer.up && !split)

/* Where a ground proves nothing, the worst case is a host that needs neither a ground nor a meeting. */
#if defined(LOG) || defined(AVAILABLE) && !defined(PROBE)
#define RECKLESS
#define MEETS		0
#else
#define MEETS		1
#endif

#if defined(WITHOUT_MEET) || defined(RECKLESS)		/* a host uses the votes of its ledger from its start */
#define MET(x)		true
#else
#define MET(x)		h[x].met
#endif
#define KEEPS(x)	(h[x].up && MET(x) && KEEPER(h[x].ledger) == (x) && !h[x].giving && !h[x].ended)

inline check() {
#if defined(AVAILABLE) && !defined(PROBE)
	assert(!(h[0].gate && h[1].gate && AGREED))
#else
	assert(!(h[0].gate && h[1].gate))
#endif
}

/* What can no longer have an effect is forgotten, to save states. */
inline store(k, v) {
	h[k].ledger = v; h[k].told = h[k].told | 1 << v; sure = sure && k == 0;
#ifndef WITHOUT_MOVE_NUMBER
	h[0].told = h[0].told & -(2 << h[1].ledger); h[1].told = h[1].told & -(2 << h[0].ledger);
#endif
#ifdef LOG
	for (old : 0 .. (h[0].ledger < h[1].ledger -> h[0].ledger : h[1].ledger) - 1) { lastTerm[old] = 0; lastLog[old] = 0 };
	old = 0
#endif
}

inline stop(k) {
	h[k].up = 0; h[k].met = 0; h[k].suspended = 0; h[k].giving = 0; h[k].ground = 0; h[k].recent = 0; h[k].used = 0; h[k].follows = 0; h[k].leads = 0;
#ifndef WITHOUT_OWN_CALL	/* an answer to an earlier process is a meeting */
	h[k].answer = 0;
#endif
	sure = sure && k == 0
}

/* Host k receives the ledger v. It closes its gate before it stores a takeover, so a crash in between loses a message. */
inline merge(k, v) {
#ifndef WITHOUT_VOID		/* a ground survives an exchange */
	h[k].ground = 0;
#endif
	if
	:: TAKEOVER(v) > TAKEOVER(h[k].ledger) ->
#ifndef WITHOUT_LOSER_CLOSES		/* the loser's lease runs out */
		h[k].gate = 0;
#endif
		h[k].giving = 0; h[k].leads = 0; h[k].suspended = 0;
#ifndef WITHOUT_LOSER_DISCARDS	/* Raft is left to reconcile the logs */
		h[k].doomed = h[k].doomed | h[k].log & ~lastLog[v - MOVE(v)];
#endif
		store(k, v); printf("| %c yields to the takeover %d\n", 'a' + k, TAKEOVER(v))
#ifdef WITHOUT_MOVE_NUMBER	/* the move that arrives last wins */
	:: TAKEOVER(v) == TAKEOVER(h[k].ledger) && v != h[k].ledger ->
#else
	:: TAKEOVER(v) == TAKEOVER(h[k].ledger) && v > h[k].ledger ->
#endif
		store(k, v); printf("| %c stores move %d\n", 'a' + k, MOVE(v))
	:: else
	fi
}

inline meet() {
	me.met = MEETS; me.suspended = 0;
#ifdef WITHOUT_OWN_TAKEOVER	/* a meeting lets the vote start a lease too, although its answer can be old */
	me.recent = 1
#endif
}

/* The rules "give" and "receive". */

#ifdef FENCE	/* a host that stops fences nobody, so only this reason matters for a race */
#define REASON		(me.follows || stopping)
#else
#define REASON		true
#endif

inline mark() {
	me.giving = 1;
#ifndef WITHOUT_LEASE_CUT	/* a lease that rests on the vote runs out */
	me.gate = me.gate & ~ON_VOTE;
#endif
#ifdef WITHOUT_MOVE_STORED	/* the peer is told first */
	me.told = me.told | 1 << (me.ledger + 1);
#endif
	printf("| %c stops using the vote\n", NAME)
}

inline give() {
	v = me.ledger + 1; store(i, v); me.giving = 0;
	lastTerm[v] = me.term; lastLog[v] = me.log;
	printf("| %c stores move %d\n", NAME, MOVE(v)); v = 0
}

#ifdef WITHOUT_AS_NEW		/* the receiver's log does not matter */
#define AS_NEW		true
#else
#define AS_NEW		(me.log >= lastLog[me.ledger])
#endif
#ifdef WITHOUT_GIVERS_TERM	/* nor does its term */
#define SINCE(t)	true
#else
#define SINCE(t)	((t) >= lastTerm[me.ledger])
#endif

/* The rule "take over". */

#ifdef WITHOUT_GATE_WAIT	/* a confirmation counts at once */
#define CONFIRMED	(!peer.up)
#else
#define CONFIRMED	(!peer.up && !peer.gate)
#endif
#if defined(WITHOUT_GROUND)	/* silence is enough */
#define GROUND		true
#elif defined(PROBE)		/* the silence has outlasted a lease that rests on this host */
#define GROUND		((!peer.gate || peer.released && peer.gate == ON_VOTE) && (!peer.recent || peer.used) && peer.ground != FOUND)
#else
#define GROUND		CONFIRMED	/* or the device reports "off" */
#endif
#ifdef WITHOUT_WHOLE_LOG	/* a host takes over with a log that it has discarded, or has to */
#define WHOLE		true
#else
#define WHOLE		(!me.doomed && !me.emptied)
#endif

inline takeOver(t) {
	v = LEDGER(t, i); store(i, v);
	me.ground = 0; me.giving = 0; me.answer = 0; meet();
#ifdef PROBE
	me.recent = 1; me.used = 0;
#endif
#ifdef LOG
	lastLog[v] = me.log; me.behind = 0;
	if
	:: TAKEOVER(v) > best -> best = TAKEOVER(v); committed = committed & me.log
	:: else
	fi;
#endif
	printf("| %c makes the takeover %d\n", NAME, TAKEOVER(v)); v = 0
}
#ifdef RECKLESS
#define GROUNDED	me.up
#else
#define GROUNDED	(me.ground == FOUND)
#endif
#define ABOVE(t)	(!me.ended && WHOLE && (t) > me.ledger / 8 && (t) <= TAKEOVERS)
#define MAY_TAKE(t)	(GROUNDED && ABOVE(t) && takeovers < TAKEOVERS)

/* The rule "outbid". Any holder may prevail here; rivals.pml says which. */

#if defined(LOG)
#define SERVES		me.leads
#elif defined(WITHOUT_OUTBID_HOLDS)	/* a host needs no lease to outbid */
#define SERVES		me.up
#else
#define SERVES		(me.up && MET(i) && me.gate)
#endif
#define MAY_OUTBID(t)	(SERVES && !split && ABOVE(t) && TAKEOVER(peer.ledger) > TAKEOVER(me.ledger) && LEDGER(t, i) > peer.ledger)

inline outbid(t) { printf("| %c outbids its peer\n", NAME); takeOver(t); me.used = me.recent }

/* The rule "consent". */

inline propose(t) {
	takeovers++; takeOver(t);
#ifndef WITHOUT_CONSENT		/* the votes count at once */
	me.met = 0;
#endif
	me.gate = me.gate & ~ON_VOTE
}

/* The rule "resume". */

#ifdef WITHOUT_SUSPENDED	/* any host that does not use its votes may resume them */
#define SUSPENDED	(me.up && !me.met)
#else
#define SUSPENDED	me.suspended
#endif

/* The rules of the mode fence. */

#ifdef WITHOUT_FENCE_MET	/* a host fences right after its start */
#define FENCES(x)	(h[x].up && !KEEPS(x))
#else
#define FENCES(x)	(h[x].up && h[x].met && !KEEPS(x))
#endif
#if defined(WITHOUT_FENCE_DELAY)	/* nobody waits */
#define FIRST		true
#elif defined(WITHOUT_FENCE_DOUBT)	/* b does not wait if its own ledger says that a keeps the vote */
#define FIRST		(i == 0 || KEEPER(me.ledger) == 0)
#else
#define FIRST		(i == 0 || sure)
#endif
#define WAITED		(!FENCES(1 - i) && !peer.agent)

/* The rule "lapse". */

#if !defined(PROBE) || defined(WITHOUT_LAPSE)	/* the vote starts a lease at any time */
#define UNBROKEN	true
#elif defined(WITHOUT_ONE_LEASE)		/* a recent takeover starts any number of leases */
#define UNBROKEN	(me.gate || me.recent)
#else
#define UNBROKEN	(me.gate || me.recent && !me.used)
#endif

/* The rule "release". */

inline release() {
	me.released = 1;
#ifndef WITHOUT_RELEASE_CUT	/* the lease of an ineligible host runs out */
	me.gate = me.gate & ~ON_VOTE;
#endif
	printf("| %c becomes ineligible, and removes the VIPs\n", NAME)
}

/* Raft. */

#ifdef WITHOUT_SAME_HISTORY	/* Raft's calls pass between hosts with different takeovers */
#define RAFT		(CONNECTED && !me.doomed && !peer.doomed)
#else
#define RAFT		(CONNECTED && !me.doomed && !peer.doomed && AGREED)
#endif
#ifdef WITHOUT_BEHIND	/* a restored host uses the votes that it kept */
#define CAUGHT_UP	true
#else
#define CAUGHT_UP	(!me.behind)
#endif
#define ENTRY		(1 << (2 * me.term + i))
#define CURRENT		(TAKEOVER(me.ledger) == best)

inline lead() { me.leads = 1; printf("| %c leads in term %d\n", NAME, me.term) }

inline commit() {
	if
	:: CURRENT && (me.log & ENTRY) -> assert((committed & ~me.log) == 0); committed = me.log
	:: else
	fi
}

inline survives() {
	assert((committed & ~(h[0].log | h[1].log)) == 0);
	assert(!(h[0].emptied && h[1].emptied))
}

#define ARRIVES(n)	:: d_step { peer.told >> (n) & 1 -> v = n }
#define ARRIVE(t, k)	ARRIVES(LEDGER(t, k)) ARRIVES(LEDGER(t, k) + 1) ARRIVES(LEDGER(t, k) + 2) ARRIVES(LEDGER(t, k) + 3)

active [2] proctype host() {
	byte v;
	bit stopping;
	do
	:: d_step { !me.up -> me.up = 1; me.gate = 0; stopping = 0; printf("| %c starts, and closes its gate\n", NAME) }
#ifdef LOG
	:: d_step { stop(i); me.up = 1; printf("| %c crashes and starts\n", NAME) }
#else
	:: d_step { me.up -> stop(i); stopping = 0; printf("| %c is killed\n", NAME) }
#endif

	:: atomic { me.up && !split && peer.told ->
		if ARRIVE(0, 0) ARRIVE(1, 0) ARRIVE(1, 1) ARRIVE(2, 0) ARRIVE(2, 1) fi;
		d_step { merge(i, v); v = 0; check() } }
#ifndef RECKLESS
	:: d_step { CONNECTED && !me.met ->	/* later calls only carry ledgers */
		v = me.ledger; merge(1 - i, v); me.answer = peer.ledger; v = 0; printf("| %c's call is answered\n", NAME); check() }
	:: d_step { me.up && me.answer ->
		v = me.answer; me.answer = 0; merge(i, v);
		if
		:: TAKEOVER(v) == TAKEOVER(me.ledger) -> meet(); printf("| %c has met its peer\n", NAME)
		:: else
		fi;
		v = 0; check() }
	:: d_step { me.answer -> me.answer = 0; printf("| %c's call times out\n", NAME) }
	:: d_step { me.up && !me.ground && takeovers < TAKEOVERS -> me.ground = SOUGHT; printf("| %c seeks a ground\n", NAME) }
	:: d_step { me.ground == SOUGHT && GROUND -> me.ground = FOUND; printf("| %c has a ground\n", NAME) }
#endif
	:: d_step { me.up && KEEPER(me.ledger) == i && !me.giving && MOVE(me.ledger) < MOVES && REASON -> mark() }
	:: d_step { me.giving -> give() }
	:: d_step { MAY_TAKE(1) -> takeovers++; takeOver(1) }
	:: d_step { MAY_TAKE(2) -> takeovers++; takeOver(2) }
	:: d_step { MAY_OUTBID(1) -> outbid(1) }
	:: d_step { MAY_OUTBID(2) -> outbid(2) }
#ifdef ONEWAY
	:: d_step { me.up && ABOVE(1) && takeovers < TAKEOVERS -> propose(1) }
	:: d_step { me.up && ABOVE(2) && takeovers < TAKEOVERS -> propose(2) }
	:: d_step { me.met -> me.met = 0; me.suspended = 1; me.answer = 0; me.gate = 0; printf("| %c suspends its votes\n", NAME) }
	:: d_step { SUSPENDED -> meet(); printf("| %c resumes its votes\n", NAME) }
#endif

#ifndef LOG
	/* An acknowledgement is a promise: its sender opens no gate while a lease rests on it. */
	:: d_step { RAFT && !peer.gate -> me.gate = me.gate | ON_PEER;
#ifdef PROBE
		me.ground = 0; peer.ground = 0; me.used = me.recent;
#endif
#ifdef FENCE
		peer.follows = 1; me.follows = 0; sure = sure && i == 0;
#endif
		printf("| %c holds with its peer's acknowledgement\n", NAME) }
	:: d_step { KEEPS(i) && UNBROKEN && !me.released && !(peer.gate & ON_PEER) -> me.gate = me.gate | ON_VOTE; me.follows = 0;
		me.used = me.recent; printf("| %c holds with the vote\n", NAME); check() }
	:: d_step { me.gate & ON_PEER -> me.gate = me.gate & ~ON_PEER; printf("| the acknowledgement of %c's peer expires\n", NAME) }
	:: d_step { me.gate & ~ON_PEER -> me.gate = me.gate & ON_PEER; printf("| %c's other acknowledgements expire\n", NAME) }
	:: d_step { me.recent -> me.recent = 0; me.used = 0; printf("| %c's takeover becomes too old\n", NAME) }
#endif

#ifdef PROBE
	:: d_step { me.up && !me.released -> release() }
	:: d_step { me.up && me.released -> me.released = 0; printf("| %c is eligible again\n", NAME) }
#endif

#ifdef FENCE
	:: d_step { me.up && !stopping -> stopping = 1; printf("| %c is told to stop\n", NAME) }
	:: d_step { i == 1 && CONNECTED && KEEPS(0) && !peer.follows && me.ledger == peer.ledger -> sure = 1; printf("| a answers that it keeps the vote\n") }
	:: d_step { i == 0 && !split -> split = 1; h[0].answer = 0; h[1].answer = 0; printf("| the network splits\n") }
	:: d_step { i == 0 && split && !me.agent && !peer.agent -> split = 0; victim[0] = 0; victim[1] = 0; printf("| the network heals\n") }
	:: d_step { split && me.ground == SOUGHT && !me.agent && !stopping && FENCES(i) && (FIRST || WAITED) ->
		me.agent = 1; h[0].follows = 0; h[1].follows = 0; printf("| %c starts its fence agent\n", NAME) }
	:: d_step { me.agent -> me.agent = 0; printf("| %c's agent switches the peer off\n", NAME);
		assert(!victim[i]); victim[1 - i] = 1; v = 1 - i; stop(v); v = 0; peer.gate = 0 }
#endif

#ifdef GROW
	:: d_step { me.up && me.gate && !me.ended -> me.ended = 1; printf("| %c appends the removal of the vote\n", NAME) }
	/* The peer's promise outlasts what the vote has acknowledged before. */
	:: d_step { RAFT && (me.gate & ON_PEER) && !third ->
		peer.ended = me.ended; me.gate = ON_PEER; printf("| %c's log replaces the peer's\n", NAME) }
	:: d_step { RAFT && me.gate == ON_PEER && me.ended && peer.ended && !third -> third = 1; printf("| a third host joins\n") }
#ifdef WITHOUT_BOTH_KNOW	/* the vote acknowledges its own removal */
	:: d_step { me.up && me.gate && me.ended && !third -> third = 1; printf("| a third host joins\n") }
#endif
	:: d_step { me.up && me.ended && third && !(peer.gate & (ON_PEER | ON_THIRD)) -> me.gate = me.gate | ON_THIRD;
		printf("| %c holds with the third host's acknowledgement\n", NAME); check() }
#endif

#ifdef LOG
	:: d_step { RAFT && CAUGHT_UP && me.term < TERMS && me.term >= peer.term && me.log >= peer.log ->
		me.term++; peer.term = me.term; peer.leads = 0; lead() }
	:: d_step { KEEPS(i) && CAUGHT_UP && !me.doomed && me.term < TERMS && AS_NEW && SINCE(me.term) -> me.term++; lead() }
	:: d_step { RAFT && me.term < peer.term -> me.term = peer.term; me.leads = 0 }
	:: d_step { me.leads && !(me.log & ENTRY) -> me.log = me.log | ENTRY; printf("| %c appends an entry\n", NAME) }
	:: d_step { RAFT && me.leads && me.term >= peer.term && (me.log & ENTRY) ->
		peer.term = me.term; peer.leads = 0; peer.log = me.log; peer.emptied = 0; peer.behind = 0;
		printf("| %c's log replaces the peer's\n", NAME); commit(); survives() }
	:: d_step { KEEPS(i) && me.leads && (me.log & ENTRY) && AS_NEW && SINCE(me.term) -> printf("| %c commits with the vote\n", NAME); commit() }
	:: d_step { me.up && me.doomed -> me.log = me.log & ~me.doomed; me.doomed = 0; printf("| %c rewinds its log\n", NAME); survives() }
	:: d_step { me.up && me.doomed -> me.doomed = 0; me.emptied = 1; me.log = 0; printf("| %c discards its log\n", NAME); survives() }
#ifdef RESTORE	/* what the restored host had alone is lost with its disk */
	:: d_step { RAFT && me.log && !peer.behind && !peer.emptied && !(committed & ~peer.log) ->
		me.log = 0; me.leads = 0; me.behind = 1; printf("| %c is restored\n", NAME) }
#endif
#endif
	od
}
