/*
 * Spin model of logs that diverge after a restore. Run test/model/run to check it. The code is in
 * election/restore/divergence.go and election/datadir/logs.go.
 *
 * Raft takes two entries with the same index and term for the same entry, and never applies an
 * index twice. After a restore both can be wrong: a term may have had another leader, and a
 * committed entry may be missing from the next leader's log. So each follower compares its log
 * with that of each leader, and discards its own if they have diverged.
 *
 * Hosts 0 and 1 are backed up together and restored together, which no mark reveals. Host 2
 * keeps its disk. With SOLE only host 0 votes, and only it is restored. With STORE host 2 is a witness in a store, which
 * votes and has no state. The leader compares its log before it sends entries, see election/witness/history.go.
 * restore.pml covers the votes of a member that has discarded its log.
 *
 * Properties: a follower that has compared its log, and has acknowledged all entries, has the
 * leader's state. A witness has the entries that it acknowledges. No log is discarded unless a
 * host was restored.
 */

#define NOBODY	3
#define TERMS	3
#define ENTRIES	3

typedef Log {
	byte length, applied, term;
	byte terms[ENTRIES], commands[ENTRIES];
	byte state[ENTRIES];		/* the commands that were applied */
	bit overwritten, compared	/* in memory */
}

Log host[3], backup[2];
byte leader = NOBODY;
bit saved, restored;
#ifdef SHORTEST		/* Spin's breadth-first search needs the scratch variables in the state */
byte k, same, differs;
#else
hidden byte k, same, differs;
#endif

#ifdef SOLE
#define quorum(c, v)	(c == 0)
#else
#define quorum(c, v)	(host[v].term <= host[c].term && !better(v, c))
#endif
#ifdef STORE
#define has_state(i)	(i != 2)
#else
#define has_state(i)	true
#endif
#ifdef WITHOUT_WITNESS_COMPARED
#define takes_entries(i)	true
#else
#define takes_entries(i)	(has_state(i) || host[i].compared)
#endif

#define last(i)		(host[i].length == 0 -> 0 : host[i].terms[host[i].length - 1])
#define better(a, b)	(last(a) > last(b) || last(a) == last(b) && host[a].length > host[b].length)

inline copy(to, from) {
	to.length = from.length; to.applied = from.applied; to.term = from.term; to.overwritten = 0; to.compared = 0;
	for (k : 0 .. ENTRIES - 1) { to.terms[k] = from.terms[k]; to.commands[k] = from.commands[k]; to.state[k] = from.state[k] }
}

inline apply(i, through) {
	do
	:: host[i].applied < through -> host[i].state[host[i].applied] = host[i].commands[host[i].applied]; host[i].applied++
	:: else -> break
	od
}

/* The two timelines have different commands. */
inline append(l) {
	leader == l && host[l].length < ENTRIES ->
	host[l].terms[host[l].length] = host[l].term; host[l].commands[host[l].length] = 1 + restored; host[l].length++;
	printf("| %d appends entry %d\n", l, host[l].length)
}

inline elect(c, v) {
	has_state(c) && host[c].term < TERMS && host[c].length < ENTRIES && quorum(c, v) ->
	leader = c; host[c].term++;
#ifndef SOLE
	host[v].term = host[c].term;
#endif
	for (k : 0 .. 2) { host[k].compared = 0 };
	printf("| %d leads in term %d\n", c, host[c].term);
	append(c)
}

/* A leader that meets a later term steps down. */
inline meet(l, f) {
	host[f].term > host[l].term -> host[l].term = host[f].term; leader = (leader == l -> NOBODY : leader)
}

/* As in Raft, the leader sends what follows the last entry with the same term. */
inline replicate(l, f) {
	leader == l && host[f].term <= host[l].term && takes_entries(f) ->
	host[f].term = host[l].term; same = 0;
	for (k : 1 .. host[l].length) { if :: k <= host[f].length && host[f].terms[k - 1] == host[l].terms[k - 1] -> same = k :: else fi };
	if
	:: same < host[l].length ->
#ifndef WITHOUT_OVERWRITTEN
		host[f].overwritten = host[f].overwritten || has_state(f) && same < host[f].applied;
#endif
		for (k : same .. ENTRIES - 1) { host[f].terms[k] = host[l].terms[k]; host[f].commands[k] = host[l].commands[k] };
		host[f].length = host[l].length
	:: else
	fi;
	apply(l, host[l].length); apply(f, host[l].length);
	printf("| %d acknowledges the entries of %d\n", f, l);
	if
	:: has_state(f) && host[f].compared && !host[f].overwritten && !host[l].overwritten ->
		for (k : 0 .. ENTRIES - 1) { assert(host[f].state[k] == host[l].state[k]) }
	:: !has_state(f) ->
		for (k : 1 .. host[l].length) { assert(host[f].commands[k - 1] == host[l].commands[k - 1]) }
	:: else
	fi
}

inline discard(f) {
	assert(restored);
	printf("| %d discards its log\n", f);
	host[f].length = 0; host[f].applied = 0; host[f].overwritten = 0;
	for (k : 0 .. ENTRIES - 1) { host[f].terms[k] = 0; host[f].commands[k] = 0; host[f].state[k] = 0 }
}

inline compare(l, f) {
	leader == l && (host[f].term == host[l].term || !has_state(f) && host[f].term < host[l].term) && (!host[f].compared || host[f].overwritten) ->
	differs = host[f].overwritten; same = 0;
#ifndef WITHOUT_SAME_PREFIX
	for (k : 1 .. host[l].length) { if :: k <= host[f].length && host[f].terms[k - 1] == host[l].terms[k - 1] -> same = k :: else fi };
	for (k : 1 .. same) {
		differs = differs || host[f].terms[k - 1] != host[l].terms[k - 1] || host[f].commands[k - 1] != host[l].commands[k - 1]
	};
#endif
#ifndef WITHOUT_AHEAD
	differs = differs || host[f].length > host[l].length && last(f) == host[l].term;
#endif
	if :: differs -> discard(f) :: else fi;
	host[f].compared = 1
}

#define PAIRS(f)	:: d_step { f(0, 1) } :: d_step { f(0, 2) } :: d_step { f(1, 0) } :: d_step { f(1, 2) } :: d_step { f(2, 0) } :: d_step { f(2, 1) }

active proctype cluster() {
	do
	PAIRS(elect)
	PAIRS(meet)
	PAIRS(replicate)
	PAIRS(compare)
	:: d_step { append(0) }
	:: d_step { append(1) }
	:: d_step { append(2) }
	:: d_step { !saved -> saved = 1; copy(backup[0], host[0]); copy(backup[1], host[1]); printf("| 0 and 1 are backed up\n") }
	:: d_step {
		saved && !restored -> restored = 1; leader = NOBODY; copy(host[0], backup[0]);
#ifndef SOLE
		copy(host[1], backup[1]);
#endif
		printf("| the backups are restored\n")
	}
	od
}
