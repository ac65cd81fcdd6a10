package lab

import (
	"bytes"
	"context"
	"sync"
	"syscall"
	"time"

	fusefs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// DriveSpeed is how a [Drive] serves its requests, one after the other. The zero value is as fast as possible.
type DriveSpeed struct {
	Flush   time.Duration // the time of each flush
	Rate    int           // bytes per second, read or written; 0 is no limit
	Stalled bool          // no request ends
	Failing bool          // each write and flush ends with EIO; ext4 then turns read-only until it is mounted again
}

// mediumBlock is the size of the blocks of the file system, and of the pieces in which a medium keeps changes.
const mediumBlock = 4096

// medium is the file below a drive's loop device. It keeps only the blocks that differ from the image.
type medium struct {
	fusefs.Inode

	image DriveImage

	serving sync.Mutex // held for the whole time of a request; guards the next two fields
	written map[int64][]byte
	free    time.Time // when the last request was due to end

	mu      sync.Mutex
	speed   DriveSpeed
	changed chan struct{} // closed when speed changes
}

func newMedium(image DriveImage) *medium {
	return &medium{image: image, written: map[int64][]byte{}, changed: make(chan struct{})}
}

func (m *medium) setSpeed(s DriveSpeed) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.speed = s
	close(m.changed)
	m.changed = make(chan struct{})
}

// await waits while the medium is stalled. It returns the speed, and a channel that is closed when the speed changes.
func (m *medium) await() (DriveSpeed, <-chan struct{}) {
	for {
		m.mu.Lock()
		speed := m.speed
		changed := m.changed
		m.mu.Unlock()
		if !speed.Stalled {
			return speed, changed
		}
		<-changed
	}
}

// transfer takes the time that so many bytes need.
func (m *medium) transfer(size int) {
	speed, _ := m.await()
	if speed.Rate == 0 {
		return
	}
	// A sleep lasts longer than asked for. The next requests make up for that, so that the rate holds for small ones too.
	const catchUp = 2 * time.Millisecond
	if earliest := time.Now().Add(-catchUp); m.free.Before(earliest) {
		m.free = earliest
	}
	m.free = m.free.Add(time.Duration(size) * time.Second / time.Duration(speed.Rate))
	time.Sleep(time.Until(m.free))
}

// block returns the present content of the block that begins at an offset. The caller must not change it.
func (m *medium) block(start int64) []byte {
	if block, ok := m.written[start]; ok {
		return block
	}
	return m.image[start : start+mediumBlock]
}

func (m *medium) Getattr(_ context.Context, _ fusefs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode = 0o600
	out.Size = uint64(len(m.image))
	return fusefs.OK
}

// Open turns off the page cache of the file, which would answer in place of the medium.
func (*medium) Open(context.Context, uint32) (fusefs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, fusefs.OK
}

func (m *medium) Read(_ context.Context, _ fusefs.FileHandle, data []byte, at int64) (fuse.ReadResult, syscall.Errno) {
	m.serving.Lock()
	defer m.serving.Unlock()
	m.transfer(len(data))
	done := 0
	for done < len(data) && at < int64(len(m.image)) {
		within := at % mediumBlock
		n := copy(data[done:], m.block(at - within)[within:])
		done += n
		at += int64(n)
	}
	return fuse.ReadResultData(data[:done]), fusefs.OK
}

func (m *medium) Write(_ context.Context, _ fusefs.FileHandle, data []byte, at int64) (uint32, syscall.Errno) {
	m.serving.Lock()
	defer m.serving.Unlock()
	if speed, _ := m.await(); speed.Failing {
		return 0, unix.EIO
	}
	m.transfer(len(data))
	for rest := data; len(rest) > 0; {
		within := at % mediumBlock
		n := min(len(rest), int(mediumBlock-within))
		if block := m.block(at - within); !bytes.Equal(block[within:][:n], rest[:n]) {
			block = bytes.Clone(block)
			copy(block[within:], rest[:n])
			m.written[at-within] = block
		}
		rest = rest[n:]
		at += int64(n)
	}
	return uint32(len(data)), fusefs.OK
}

func (m *medium) Fsync(context.Context, fusefs.FileHandle, uint32) syscall.Errno {
	m.serving.Lock()
	defer m.serving.Unlock()
	speed, changed := m.await()
	if speed.Failing {
		return unix.EIO
	}
	select {
	case <-changed:
	case <-time.After(speed.Flush):
	}
	return fusefs.OK
}
