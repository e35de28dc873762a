// Package public decides what people may read who have not signed in: visitors of the status page, the receivers of
// notifications, and the readers of the daemon's log. They get no output of a hook or a gateway, because that can quote
// a file. Signed-in users get content only from browse.Compare, which folds private keys.
//
// All functions are safe for concurrent use.
package public
