package top

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
)

// screen shows lines on a whole terminal, which the arrow keys scroll. At the end it restores the
// earlier content.
type screen struct {
	out     *os.File
	draw    func(width int) []line
	colours bool
	top     int // the first line that is shown

	keys chan byte
}

const (
	enterScreen = "\x1b[?1049h\x1b[?25l" // another page of the terminal, without a cursor
	leaveScreen = "\x1b[?25h\x1b[?1049l"
)

// readKeys reads single keys until restore is called, if there is a keyboard. The key q calls quit.
func (s *screen) readKeys(fd int, quit func()) (restore func()) {
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return func() {}
	}
	now := *before
	now.Lflag &^= unix.ICANON | unix.ECHO
	now.Cc[unix.VMIN], now.Cc[unix.VTIME] = 0, 1 // a read returns after a tenth of a second without a key
	now.Cc[unix.VSUSP] = 0                       // nothing would restore the terminal
	if unix.IoctlSetTermios(fd, unix.TCSETS, &now) != nil {
		return func() {}
	}
	stop := periodic.InBackground(context.Background(), func(ctx context.Context) {
		key := make([]byte, 8)
		for ctx.Err() == nil {
			n, err := unix.Read(fd, key)
			switch {
			case err != nil && !errors.Is(err, unix.EINTR):
				return
			case n < 1:
				continue
			case key[0] == 'q':
				quit()
			}
			await.Offer(s.keys, key[n-1]) // the last byte tells the arrows apart
		}
	})
	return func() {
		stop()
		_ = unix.IoctlSetTermios(fd, unix.TCSETS, before)
	}
}

// show draws until the next tick, again after each key.
func (s *screen) show(ctx context.Context, tick <-chan time.Time) error {
	for {
		if err := s.print(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
			return nil
		case key := <-s.keys:
			page := 10
			s.top += map[byte]int{'A': -1, 'k': -1, 'B': 1, 'j': 1, ' ': page, 'b': -page}[key]
		}
	}
}

func (s *screen) print() error {
	width, height := defaultWidth, 24
	if size, err := unix.IoctlGetWinsize(int(s.out.Fd()), unix.TIOCGWINSZ); err == nil && size.Col > 0 && size.Row > 0 {
		width, height = int(size.Col), int(size.Row)
	}
	lines := s.draw(width)
	s.top = max(0, min(s.top, len(lines)-height))
	lines = lines[s.top:min(len(lines), s.top+height)]
	rows := lists.Map(lines, func(l line) string { return l.cut(width).paint(s.colours) + "\x1b[K" })
	_, err := s.out.WriteString("\x1b[H" + strings.Join(rows, "\r\n") + "\x1b[J")
	return err
}
