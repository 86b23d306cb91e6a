package cells

import "embed"

// SplitFiles holds the source of [Split]. Package nbtest copies it into each test that it generates.
//
//go:embed source.go command.go
var SplitFiles embed.FS
