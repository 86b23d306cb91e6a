//go:build !linux && !darwin

package descriptor

import "errors"

func unread(int) (Backlog, error) { return discarded, errors.ErrUnsupported }

func pathOf(int) (string, error) { return "", errors.ErrUnsupported }

func appends(int) (bool, error) { return false, errors.ErrUnsupported }
