package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/push"
	"github.com/gatesync/gatesync/transport"
)

// routeTo returns the options that say how to reach a target.
func (a *app) routeTo(to string, f *pushFlags) (o push.Options, err error) {
	o = push.Options{
		From: f.from, Preset: f.preset, Ignore: f.ignore, DataDir: f.remoteDataDir, Reserve: f.remoteReserve,
		RemoteBinary: f.remoteBinary, BringProgram: f.bringProgram, Configure: a.configureReceiver,
	}
	if o.To, err = push.ParseAddress(to); err != nil {
		return o, err
	}
	switch {
	case o.To.Listener != "":
		o.Token, err = f.parseToken()
		return o, err
	case len(f.trees) == 1:
		o.Tree = f.trees[0]
	case f.from == "" || len(f.trees) > 1:
		return o, errors.New("this target is one directory; name the tree to push with --tree")
	}
	if o.To.IsSSH() && f.ssh != "" {
		if o.SSH, err = config.CommandWords(f.ssh); err != nil {
			return o, fmt.Errorf("--ssh %q %w", f.ssh, err)
		}
	}
	return o, nil
}

// configureReceiver implements push.Options.Configure.
func (a *app) configureReceiver(cfg *target.ReceiverConfig, tree string) error {
	return a.receiveTrees(cfg, []string{tree}, cfg.DataDir != "", true)
}

// parseToken finds the token of a listening target.
func (f *pushFlags) parseToken() (transport.Token, error) {
	text := f.token
	if f.tokenFile != "" {
		b, err := os.ReadFile(f.tokenFile)
		if err != nil {
			return transport.Token{}, err
		}
		if text, err = config.Text(b); err != nil {
			return transport.Token{}, fmt.Errorf("%s: %w", f.tokenFile, err)
		}
	}
	if text == "" {
		return transport.Token{}, errors.New("the token of the target is missing; pass the file `token` of its data directory with --token-file, or its content with --token")
	}
	t, err := transport.ParseToken(config.Typed(text))
	var wrong *transport.TokenError
	if errors.As(err, &wrong) && !wrong.Typo {
		err = fmt.Errorf("this is not a target's token, because it %s: pass the file `token` of the target's data directory with --token-file", wrong.Why)
	}
	return t, err
}
