/*
 * Spin model of address grants (the rule "one group"). Run test/model/run to check it.
 *
 * Two hosts share one VIP. At any time, an operator may move it between groups 1
 * and 2 in either host's configuration. Each group has its own lease, so a host may
 * open the gate of any group for which it has the grant. Property: the VIP is never
 * behind the open gates of two groups. lease.pml shows that each group has at most
 * one open gate. The code is in election/claims/claims.go.
 *
 * The cluster's log is one atomic record. A claim may reach it late, after its
 * sender has timed out or crashed. After a crash a gate stays open for less than T.
 *
 * With -DRESTORE, host a may be restored from a disk backup. That violates vipd's
 * assumptions, and is only detected if no claim from before the restore is in
 * flight, and if the host receives the cluster's log before it claims or holds. The
 * model assumes both.
 */

#ifndef CLAIMS
#define CLAIMS 3	/* the highest number of a claim of host a */
#endif
#define LIMIT(i)	((i) == 0 -> CLAIMS : 1)

/* The steps of claims.syncLoop. */
#define STARTED 0	/* less than T ago */
#define IDLE 1
#define CHOSEN 2	/* has chosen the claim to make */
#define CALLING 3
#define ANSWERED 4

/* Sets of groups are bit masks. */
typedef Host {
	unsigned own : 2;	/* the groups for which it claims the address */
	unsigned open : 2;	/* the gates that it has opened */
	unsigned left : 2;	/* the gates left open by its previous run */
	unsigned step : 3;
	unsigned asked : 2;	/* own, when it last chose a claim; both groups before that */
	unsigned next : 3;	/* the number of that claim */
	unsigned answer : 2;	/* the groups that it may keep or take */
	/* on its disk */
	unsigned number : 3;
	unsigned claim : 2;
	unsigned granted : 2;
	/* in the cluster's log */
	unsigned logNumber : 3;
	unsigned logClaim : 2;
	/* a call that timed out */
	unsigned lateNumber : 3;
	unsigned lateClaim : 2;
}
Host h[2];

#ifdef RESTORE
byte savedNumber, savedClaim, savedGranted;
bit restored;
#endif

#define NAME(i)		('a' + (i))
#define OPEN		(h[0].open | h[0].left | h[1].open | h[1].left)
#define DISPUTED	((h[0].logClaim | h[1].logClaim) == 3)
#define OUTDATED(i)	(h[i].logNumber > h[i].number || h[i].logNumber == h[i].number && h[i].logClaim != h[i].claim)
#define UNCHANGED(i)	(h[i].number > 0 && h[i].claim == h[i].own && !OUTDATED(i))
#define HIGHEST(i)	(h[i].logNumber > h[i].number -> h[i].logNumber : h[i].number)

#ifdef WITHOUT_OUTDATED		/* the grants of a restored disk count */
#define GRANTS(i)	h[i].granted
#else
#define GRANTS(i)	(OUTDATED(i) -> 0 : h[i].granted)
#endif
#if defined(WITHOUT_GRANT)	/* a claim is enough */
#define MAY(i)		h[i].own
#elif defined(WITHOUT_ASKED)	/* a grant counts until the disk is written */
#define MAY(i)		(h[i].own & GRANTS(i))
#else
#define MAY(i)		(h[i].own & GRANTS(i) & h[i].asked)
#endif
#ifdef WITHOUT_CLOSED		/* a claim is withdrawn while its gate is open */
#define CLOSED(i, g)	true
#else
#define CLOSED(i, g)	((h[i].open & (g)) == 0)
#endif
#ifdef WITHOUT_WAIT		/* a host claims right after its start */
#define WAITED(i)	true
#else
#define WAITED(i)	(h[i].left == 0)
#endif

inline record(i, count, groups) {
	if
#ifndef WITHOUT_NUMBER		/* a late claim replaces a later one */
	:: count <= h[i].logNumber
#endif
	:: else -> h[i].logNumber = count; h[i].logClaim = groups; printf("| the log has claim %d of %c, for the groups %d\n", count, NAME(i), groups)
	fi
}

inline choose(i) {
	h[i].asked = h[i].own;
	h[i].next = (UNCHANGED(i) -> h[i].number : HIGHEST(i) + 1);
	h[i].step = CHOSEN;
	printf("| %c chooses claim %d, for the groups %d\n", NAME(i), h[i].next, h[i].asked)
}

inline note(i) {
	h[i].answer = GRANTS(i) & h[i].asked;
#ifdef WITHOUT_DISK_FIRST	/* grants are given up when the leader has answered */
	h[i].granted = GRANTS(i);
#else
	h[i].granted = h[i].answer;
#endif
	h[i].number = h[i].next; h[i].claim = h[i].asked;
	h[i].step = CALLING;
	printf("| %c writes its claim to its disk, and calls the leader\n", NAME(i))
}

inline reply(i) {
	record(i, h[i].next, h[i].asked);
	if
#ifndef WITHOUT_DISPUTE		/* the leader grants every claim */
	:: DISPUTED
#endif
	:: else -> h[i].answer = h[i].asked
	fi;
	h[i].step = ANSWERED
}

inline idle(i) { h[i].step = IDLE; h[i].next = 0; h[i].answer = 0 }

inline abandon(i) {
	if
	:: h[i].step == CALLING && h[i].lateNumber == 0 -> h[i].lateNumber = h[i].next; h[i].lateClaim = h[i].asked
	:: else
	fi;
	idle(i)
}

inline restart(i) {
	abandon(i);
	h[i].left = h[i].left | h[i].open; h[i].open = 0; h[i].own = 0; h[i].asked = 3; h[i].step = STARTED;
	printf("| %c crashes and starts\n", NAME(i))
}

#define GROUP(i, g) \
	:: d_step { (h[i].own & g) == 0 -> h[i].own = h[i].own | g; printf("| %c has the address in group %d\n", NAME(i), g) } \
	:: d_step { (h[i].own & g) != 0 && CLOSED(i, g) -> h[i].own = h[i].own & ~g; printf("| %c takes it out of group %d\n", NAME(i), g) } \
	:: d_step { (MAY(i) & g) != 0 -> h[i].open = h[i].open | g; printf("| %c opens the gate of group %d\n", NAME(i), g); assert(OPEN != 3) } \
	:: d_step { (h[i].open & g) != 0 -> h[i].open = h[i].open & ~g; printf("| %c closes the gate of group %d\n", NAME(i), g) }

#define HOST(i) \
	:: d_step { h[i].step == STARTED && WAITED(i) -> h[i].step = IDLE } \
	:: d_step { h[i].step == IDLE && (UNCHANGED(i) || HIGHEST(i) < LIMIT(i)) -> choose(i) } \
	:: d_step { h[i].step == CHOSEN -> note(i) } \
	:: d_step { h[i].step == CALLING -> reply(i) } \
	:: d_step { h[i].step == ANSWERED -> h[i].granted = h[i].answer; idle(i); printf("| %c notes its grants: %d\n", NAME(i), h[i].granted) }

active proctype cluster() {
	h[0].asked = 3; h[1].asked = 3;
	do
	HOST(0)
	GROUP(0, 1)
	GROUP(0, 2)
	/* The groups are alike, and so are the hosts: b only needs to want group 2, and only a needs to fail. */
	HOST(1)
	GROUP(1, 2)
	:: d_step { h[0].step >= CALLING -> abandon(0); printf("| a gives its call up\n") }
	:: d_step { h[0].lateNumber != 0 -> record(0, h[0].lateNumber, h[0].lateClaim); h[0].lateNumber = 0; h[0].lateClaim = 0 }
	:: d_step { restart(0) }
	:: d_step { h[0].left != 0 -> h[0].left = 0; printf("| the gates of a's earlier life close\n") }
#ifdef RESTORE
	:: d_step { savedNumber == 0 -> savedNumber = h[0].number; savedClaim = h[0].claim; savedGranted = h[0].granted; printf("| a's disk is backed up\n") }
	:: d_step { savedNumber != 0 && !restored && h[0].step == STARTED && h[0].lateNumber == 0 ->
		h[0].number = savedNumber; h[0].claim = savedClaim; h[0].granted = savedGranted; restored = 1; printf("| a's disk is restored\n") }
#else
	:: d_step { OUTDATED(0) -> assert(false) }	/* only a restore voids grants */
#endif
	od
}
