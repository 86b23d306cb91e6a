//go:build !linux && !darwin

package screenful

import "errors"

type relay struct{}

func startRelay() (*relay, error) { return nil, errors.ErrUnsupported }

func (*relay) send(mark) bool { return false }
func (*relay) redirect()      {}
func (*relay) restore()       {}
