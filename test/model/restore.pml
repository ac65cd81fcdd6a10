/*
 * Spin model of restoring data directories in a cluster of three hosts. Run test/model/run
 * to check it. The code is in election/restore/restore.go and election/restore/catch_up.go.
 *
 * A host renews its mark after it has made progress, and its peers store the mark. A host
 * whose disk lacks the mark that a peer has for it was restored. Both ends check that on
 * each new connection. The restored host then stops leading, and neither votes nor holds
 * until it has the log of a leader. If too few other voters are left to elect one, it
 * asks all of them, skips ahead in terms, and votes only for the best log.
 *
 * Host 2 may be restored to the initial state. With ALONE, it was the only voter then, and
 * so may begin a log of its own. With TWO, host 1 may be restored as well, to a later state.
 * With REPLACED, host 0 has joined after both backups, so the restored logs do not list it.
 * With STORE, host 0 is a witness in a store. It has no marks, cannot be asked, and may be
 * lost for a while or for good. The restored host then does without it, and without its entries.
 *
 * Left out is what cannot be detected: marks reach all peers at once, and no two backups
 * are equally old; timelines.pml covers that. Elections and commits are atomic, and a leader that has lost its quorum
 * steps down before a restore is complete. lease.pml covers the timing.
 *
 * Properties: a leader has a higher term than all earlier ones, and every entry that is
 * left on any disk. No entry is appended to a log that has diverged. A host that has met
 * a peer is not a second holder. Once the restored hosts have asked all voters, the best
 * log can be elected, and so can one of two hosts that have lost their witness.
 */

#define NOBODY	3
#define TERMS	3
#define ENTRIES	2
#define JUMP	(2 * TERMS)
#define max(a, b)	((a) > (b) -> (a) : (b))

byte term[3], entries[3];	/* on disk */
bit outdated[3];		/* the disk lacks the last mark */
bit restored[3], recorded[3];	/* the host knows that: in memory, on disk */
byte sponsor[3];		/* the only candidate for which a restored host may vote */
byte leader = NOBODY, highest, elections, committed;
bit alone, holds_alone, diverged, met;	/* of host 2 */
bit lost, waited;		/* the witness does not answer; host 2 has waited for it */
bit saved, used[3];
byte saved_term, saved_entries;	/* the backup of host 1 */

/* Peer p knows better than host i, unless its own disk is older still. */
#define knows(p, i)	(outdated[i] && !(p == 2 && outdated[2]))

#ifdef WITHOUT_NO_VOTE
#define votes_for(i, c)	true
#else
#define votes_for(i, c)	(!restored[i] || sponsor[i] == c)
#endif

/* Raft votes only for a member of its own configuration. */
#if !defined(REPLACED)
#define lists(i, c)	true
#elif defined(WITHOUT_UNLISTED_SPONSOR)
#define lists(i, c)	(c != 0 || !restored[i] && !outdated[i])
#else
#define lists(i, c)	(c != 0 || !restored[i] && !outdated[i] || sponsor[i] == c)
#endif

#define member(i)	(i != 2 || !alone)

/* The witness reveals no restore, so a restored host must meet the other host first. */
#ifdef STORE
#define linked(a, b)	(a != 0 && b != 0 || !lost && !outdated[a + b])
#else
#define linked(a, b)	true
#endif

inline learn(i) {
	outdated[i] = 0; restored[i] = 1; sponsor[i] = NOBODY;
#ifndef WITHOUT_STORED_FLAG
	recorded[i] = 1;
#endif
	printf("| %d learns that it was restored\n", i);
	if
	:: i == 2 && alone ->
#ifndef WITHOUT_YIELD
		holds_alone = 0;
#endif
#ifndef WITHOUT_DISCARD
		diverged = 0;
#endif
		alone = 0; met = 1
	:: else
	fi
}

inline connect(from, to) {
#ifndef WITHOUT_OWN_CHECK
	if :: knows(to, from) -> learn(from) :: else fi;
#endif
#ifndef WITHOUT_PEER_CHECK
	if :: knows(from, to) -> learn(to) :: else fi;
#endif
	skip
}

inline elect(c, v) {
	elections < TERMS && linked(c, v) ->
	connect(c, v);
	if
	:: member(c) && member(v) && votes_for(c, c) && votes_for(v, c) && lists(v, c) && entries[c] >= entries[v] ->
		elections++; leader = c;
		term[c] = max(term[c], term[v]) + 1; term[v] = term[c];
		printf("| %d leads in term %d with the vote of %d\n", c, term[c], v);
		assert(term[c] > highest);
		if :: lost && waited && entries[0] > entries[c] -> entries[0] = entries[c] :: else fi;
		assert(entries[c] >= entries[3 - c - v]);
		highest = term[c]; committed = entries[c]; restored[c] = 0; recorded[c] = 0
	:: else
	fi
}

/* A heartbeat brings no entries. */
inline heartbeat(l, f) {
	leader == l && term[l] >= term[f] && linked(l, f) ->
	connect(l, f);
#ifdef WITHOUT_CATCH_UP
	restored[f] = 0; recorded[f] = 0;
#endif
	if :: member(f) -> term[f] = term[l] :: else fi
}

inline replicate(l, f, more) {
	leader == l && term[l] >= term[f] && committed + more <= ENTRIES && linked(l, f) ->
	connect(l, f);
	if
	:: member(f) ->
		assert(f != 2 || !diverged);
		committed = committed + more; entries[l] = committed; entries[f] = committed; term[f] = term[l];
		restored[f] = 0; recorded[f] = 0;
		printf("| %d has the %d entries of %d\n", f, committed, l)
	:: else
	fi
}

#ifdef WITHOUT_ALL_VOTERS
#define best(i, a, b)	(entries[a] >= entries[i] -> a : i)
#else
#define best(i, a, b)	(entries[a] >= max(entries[b], entries[i]) -> a : (entries[b] >= entries[i] -> b : i))
#endif

/* Host i asks the other voters, a and b, of which a is restored too. */
inline survey(i, a, b) {
	restored[i] && restored[a] && sponsor[i] == NOBODY && leader == NOBODY ->
	connect(i, a); connect(i, b);
	sponsor[i] = best(i, a, b);
	term[i] = max(term[i], max(term[a], term[b]));
#ifndef WITHOUT_TERM_JUMP
	term[i] = term[i] + JUMP;
#endif
	printf("| %d will vote for %d\n", i, sponsor[i])
}

#ifdef WITHOUT_WITNESS_FIRST
#define gives_up	true
#else
#define gives_up	lost
#endif

/* Host 2 has timed out waiting for an election by host 1 and the witness. */
inline do_without_witness() {
	restored[2] && !waited && leader == NOBODY && gives_up ->
	waited = 1;
#ifndef WITHOUT_LOST_WITNESS
	sponsor[2] = (entries[1] >= entries[2] -> 1 : 2);
	term[2] = max(term[1], term[2]) + JUMP;
#endif
	printf("| 2 has waited for the witness\n")
}

#define electable(c, v)	(votes_for(c, c) && votes_for(v, c) && entries[c] >= entries[v])

inline restart(i) {
	waited = waited && i != 2;
	leader = (leader == i -> NOBODY : leader); restored[i] = recorded[i]; sponsor[i] = NOBODY
}

inline restore(i, t, e) {
	!used[i] ->
	used[i] = 1; outdated[i] = 1; recorded[i] = 0; term[i] = t; entries[i] = e;
	restart(i); leader = NOBODY;
	printf("| %d is restored\n", i)
}

#define PAIRS(f)	:: d_step { f(0, 1) } :: d_step { f(0, 2) } :: d_step { f(1, 0) } :: d_step { f(1, 2) } :: d_step { f(2, 0) } :: d_step { f(2, 1) }
#define catch_up(l, f)	replicate(l, f, 0)
#define commit(l, f)	replicate(l, f, 1)

active proctype cluster() {
	atomic { sponsor[0] = NOBODY; sponsor[1] = NOBODY; sponsor[2] = NOBODY }
	do
	PAIRS(elect)
	PAIRS(heartbeat)
	PAIRS(catch_up)
	PAIRS(commit)
	:: d_step { term[2] < JUMP -> restart(2) }
	:: d_step { term[1] < JUMP -> restart(1) }
#ifdef ALONE
	:: d_step { restore(2, 0, 0); alone = 1 }
	:: d_step { alone && !holds_alone -> holds_alone = 1; diverged = 1; printf("| 2 elects itself\n") }
	:: d_step { assert(!(met && holds_alone)) }
#else
	:: d_step { restore(2, 0, 0) }
#endif
#ifdef STORE
	:: d_step { !lost -> lost = 1; leader = (leader == 0 -> NOBODY : leader); printf("| the witness is lost\n") }
	:: d_step { lost && (!waited || !restored[2]) -> lost = 0; printf("| the witness is back\n") }
	:: d_step { do_without_witness() }
	:: d_step { waited -> assert(electable(1, 2) || electable(2, 1)) }
#endif
#ifdef TWO
	:: d_step { !saved && !used[2] -> saved = 1; saved_term = term[1]; saved_entries = entries[1]; printf("| 1 is backed up\n") }
	:: d_step { saved && outdated[2] && !used[1] -> restore(1, saved_term, saved_entries) }
	:: d_step { survey(1, 2, 0) }
	:: d_step { survey(2, 1, 0) }
	:: d_step { restored[1] && restored[2] && sponsor[1] == 0 -> assert(votes_for(1, 0) && lists(1, 0)) }
#endif
	od
}
