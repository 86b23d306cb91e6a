//go:build !linux

package main

import "errors"

type disk struct{}

func mountDisk(string) (*disk, error) { return nil, errors.New("mounting a tmpfs requires Linux") }
func (*disk) fill() error             { return nil }
func (*disk) free() error             { return nil }
func (*disk) unmount()                {}
