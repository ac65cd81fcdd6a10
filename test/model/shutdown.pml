/*
 * Spin model of the shutdown of a whole site. Run test/model/run to check it.
 *
 * The daemons of three hosts are told to stop, in any order and at any time. A holder
 * stops its service and hands over if it can. Property: when all have exited, the logs
 * have nothing for which a host would be fenced at the next boot. Safety does not depend
 * on this, since the only proof is a host's own record, as in service.pml. The code is in
 * leave.go and expiry.go of internal/fence/dirty.
 */

#define UP 0
#define TOLD 1
#define WAITING 2	/* its groups have ended, and the quorum needs its vote */
#define FREE 3		/* it has found that the quorum does not need it */
#define CLOSED 4	/* it no longer answers, and the log does not say so yet */
#define GONE 5

byte state[3];
byte holder;		/* 3 if there is none */
bit runs[3], dirty[3];
bit unreleased[3];	/* in the log of a named group, which loses its quorum first */
bit deserted[3];	/* it knows that the quorum ends, and holds no more */

#define COUNT(P)	(P(0) + P(1) + P(2))
#define VOTES(k)	(state[k] < CLOSED)
#define IN_GROUP(k)	(state[k] <= TOLD)
#ifdef WITHOUT_OTHER_LEAVERS	/* a host counts on all that still answer */
#define STAYS(k)	(VOTES(k) && (k) != i)
#elif defined(WITHOUT_KNOWN_LEAVERS)	/* nobody remembers who has said that it leaves */
#define STAYS(k)	((state[k] < WAITING || state[k] == CLOSED) && (k) != i)
#else
#define STAYS(k)	(state[k] < WAITING && (k) != i)
#endif
#define BUSY(k)		((k) != i && VOTES(k) && (dirty[k] || holder == (k)))
#ifdef WITHOUT_CLEAN_TENURE	/* a missing release counts although the host has recorded its stop */
#define SUSPECT(k)	(dirty[k] || unreleased[k])
#else
#define SUSPECT(k)	dirty[k]
#endif

#define i _pid
active [3] proctype host() {
	do
	:: d_step { state[i] == UP -> state[i] = TOLD; printf("| %c is told to stop\n", 'a' + i) }
	:: d_step { state[i] == UP && holder == 3 && !deserted[i] && COUNT(IN_GROUP) >= 2 -> holder = i; printf("| %c gets the lease\n", 'a' + i) }
	:: d_step { state[i] == UP && holder == i && !deserted[i] && !runs[i] && COUNT(VOTES) >= 2 ->
		runs[i] = 1; dirty[i] = 1; unreleased[i] = 1; printf("| %c marks itself, and starts\n", 'a' + i) }
	:: d_step { holder == i && (state[i] == TOLD || deserted[i] || COUNT(VOTES) < 2) ->
		runs[i] = 0; holder = 3; unreleased[i] = unreleased[i] && COUNT(IN_GROUP) < 2; printf("| %c stops the service\n", 'a' + i) }
	:: d_step { VOTES(i) && dirty[i] && !runs[i] && COUNT(VOTES) >= 2 -> dirty[i] = 0; printf("| %c writes that it is clean\n", 'a' + i) }
	:: d_step { state[i] == TOLD && holder != i && (!dirty[i] || COUNT(VOTES) < 2) ->
#ifdef WITHOUT_LAST_VOTE	/* a host exits although the quorum needs it */
		state[i] = FREE
#else
		state[i] = (COUNT(STAYS) >= 2 -> FREE : WAITING)
#endif
	}
	:: d_step { state[i] == WAITING && !(deserted[0] && deserted[1] && deserted[2]) ->
		deserted[0] = 1; deserted[1] = 1; deserted[2] = 1; printf("| %c tells the others that the quorum ends\n", 'a' + i) }
	:: d_step { state[i] == FREE || state[i] == WAITING && deserted[i] && COUNT(BUSY) == 0 ->
		state[i] = CLOSED; printf("| %c exits\n", 'a' + i);
		assert(COUNT(VOTES) > 0 || COUNT(SUSPECT) == 0) }
	:: state[i] == CLOSED -> state[i] = GONE; break
	od
}
