package machine

import "fmt"

// CheckMessage returns an error if the log would refuse a changeset because of its message.
func CheckMessage(text string) error {
	if !validMessage(text) {
		return fmt.Errorf("a message has at most %d bytes of UTF-8", maxMessage)
	}
	return nil
}
