//go:build !linux

package commitlog_test

import "os"

func rawSync(f *os.File) error { return f.Sync() }
