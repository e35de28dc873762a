package longlock

import "sync"

// Mutex is like sync.Mutex. The zero value is unlocked.
type Mutex struct {
	made sync.Once
	held chan struct{}
}

// Lock waits until the mutex is free, and takes it.
func (m *Mutex) Lock() {
	m.made.Do(func() { m.held = make(chan struct{}, 1) })
	m.held <- struct{}{}
}

// Unlock frees the mutex, which must be locked.
func (m *Mutex) Unlock() {
	select {
	case <-m.held:
	default:
		panic("longlock: unlock of an unlocked mutex")
	}
}
