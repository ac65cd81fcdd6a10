package fencer

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file turns what a device reports into proof that a host is clean. There are two sources: a fence that has
// succeeded, and an inquiry, which only asks the device for the host's power state. Inquiries run while a fence is not
// due, so that a host that is off anyway delays nothing.

// inquiryInterval is the time between two questions to a device.
const inquiryInterval = 2 * time.Second

// target is what this host knows of another one's device.
type target struct {
	dirty.Identity
	call *call // of an agent, while it runs

	wanted bool // somebody waits for the device's status
	// asking says that an inquiry is wanted or running, so that there is only one at a time.
	asking bool
	// asked is when the last inquiry ended.
	asked time.Time

	// contact is the [pair.Status.Contact] at the last call. The next three fields count only in that silence.
	contact int64
	// failure is the error of that call; nil if the device has answered.
	failure error
	// isAway says that the call was an inquiry and has failed, so the device is probably unreachable.
	isAway bool
	// returned is when the next call after that ended. It counts as the end of an outage of this host.
	returned time.Time
}

// target returns the state for a host. The caller holds f.mu.
func (f *Fencer) target(host dirty.Identity) *target {
	if f.targets[host.ID] == nil {
		f.targets[host.ID] = new(target)
	}
	t := f.targets[host.ID]
	t.Identity = host
	return t
}

// noteResult records whether a device has answered a call that began in some silence.
func (f *Fencer) noteResult(host dirty.Identity, contact int64, wasStatus bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.target(host)
	if t.isAway && t.contact == contact {
		t.returned = time.Now()
	}
	t.contact = contact
	t.failure = err
	t.isAway = wasStatus && err != nil
}

// Inquire has a host's device asked whether the host is off. It does not block.
func (f *Fencer) Inquire(host dirty.Identity) {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.target(host)
	if t.call == nil && !t.asking && time.Since(t.asked) >= inquiryInterval {
		t.wanted = true
		t.asking = true
		f.due.Send()
	}
}

// DeviceAnswers reports whether the device of a silent peer has answered the last call, and that in this silence.
func (f *Fencer) DeviceAnswers(s pair.Status) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.targets[s.Peer.ID]
	return t != nil && !t.asked.IsZero() && t.contact == s.Contact && t.failure == nil
}

// takeInquiries returns the hosts whose devices are to be asked now.
func (f *Fencer) takeInquiries() (hosts []dirty.Identity) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, t := range f.targets {
		if t.wanted {
			t.wanted = false
			hosts = append(hosts, t.Identity)
		}
	}
	return hosts
}

// answerInquiry makes one inquiry, and allows the next after [inquiryInterval].
func (f *Fencer) answerInquiry(ctx context.Context, host dirty.Identity) {
	f.askDevice(ctx, host)
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.target(host)
	t.asking = false
	t.asked = time.Now()
}

// askDevice records the proof if the host's device reports it as off.
func (f *Fencer) askDevice(ctx context.Context, host dirty.Identity) {
	device, exists := f.Agent(host)
	if !exists {
		return
	}
	// The state is taken before the question: "off" proves nothing about what the host does after it has booted again.
	before := f.expect(host)
	off, err := device.IsOff(ctx)
	if ctx.Err() != nil {
		return
	}
	f.noteResult(host, before.pair.Contact, true, err)
	if off {
		f.prove(ctx, before, device, "its fence device reported it as off")
	}
}

// expectation is the state before a call of a device. The call's result covers only that state.
type expectation struct {
	host dirty.Identity
	// at is when the call began. Its success closes only the requests from before then.
	at time.Time
	// pair shows by its Contact whether the peer has been heard during the call, which voids the proof.
	pair pair.Status
	// record writes the proof for the host's records as they were before the call.
	record func(context.Context)
}

func (f *Fencer) expect(host dirty.Identity) expectation {
	return expectation{host: host, at: time.Now(), pair: f.Pair(), record: f.Records.ExpectOff(host.ID)}
}

// prove passes the success of a call on to all that it is proof for.
func (f *Fencer) prove(ctx context.Context, before expectation, device Device, how string) {
	isPeer := before.pair.Peer.ID == before.host.ID && f.isSilentSince(before.pair)
	allowsTakeover := device.CutsPower || (device.IsOff != nil && before.pair.Mode == pair.Fence)
	// A pair has no quorum to write a proof with, so it is kept in memory. A device that cuts no power, such as a hook,
	// is proof only for its own group, which records that itself.
	if isPeer && allowsTakeover {
		f.notePeerOff(before.pair, how, false)
	} else if device.CutsPower {
		recording, cancel := context.WithTimeout(context.WithoutCancel(ctx), briefTimeout)
		defer cancel()
		before.record(recording)
	}
	// The earlier requests without an outcome now have one.
	f.forget(func(r request) bool { return r.Host == before.host.ID && r.Ended && !r.began.After(before.at) })
}

// isSilentSince reports whether there has been no contact with the peer since a status was taken.
func (f *Fencer) isSilentSince(before pair.Status) bool {
	s := f.Pair()
	return s.Peer.ID == before.Peer.ID && s.Contact <= before.Contact
}

// notePeerOff keeps a proof until the next contact, since the peer's next daemon uses no vote before that.
func (f *Fencer) notePeerOff(before pair.Status, how string, presumed bool) {
	// The reason is set before the proof, so that whoever finds the proof also finds its reason.
	f.mu.Lock()
	f.reason = before.Peer.Name + " was silent, and " + how
	f.mu.Unlock()
	f.Records.NoteOff(dirty.Off{ID: before.Peer.ID, Presumed: presumed, Holds: func() bool { return f.isSilentSince(before) }})
	f.changes.Send()
}

// Confirmed takes an operator's word that the peer was off at the time of a status.
func (f *Fencer) Confirmed(s pair.Status) {
	f.notePeerOff(s, "an operator confirmed that it is off", true)
}

// Proof says how this host knows that its peer has been off since their last contact; "" if it does not.
func (f *Fencer) Proof(peer string) string {
	if !f.Records.IsOff(peer) {
		return ""
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reason
}

// Changed returns a channel that is closed after the next proof for the peer, and when [Fencer.Threat] may have changed.
func (f *Fencer) Changed() <-chan struct{} { return f.changes.Next() }
