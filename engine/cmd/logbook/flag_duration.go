package main

import (
	"errors"
	"time"

	"github.com/spf13/pflag"

	"logbook/engine/internal/quantity"
)

// duration is a flag value such as 500ms, 1h30m or 7d.
type duration time.Duration

func (d *duration) String() string {
	if *d == 0 {
		return "0"
	}
	return time.Duration(*d).String()
}

func (d *duration) Type() string { return "duration" }

func (d *duration) Set(v string) error {
	n, err := quantity.Duration(v)
	if err == nil && n < 0 {
		err = errors.New("the duration cannot be negative")
	}
	*d = duration(n)
	return err
}

// durationVar defines a flag for a duration.
func durationVar(f *pflag.FlagSet, d *time.Duration, name string, fallback time.Duration, usage string) {
	*d = fallback
	f.Var((*duration)(d), name, usage)
}
