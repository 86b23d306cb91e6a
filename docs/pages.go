// Package docs embeds the manual, so that logbook help can show its pages.
package docs

import "embed"

// Pages holds the Markdown files of the manual.
//
//go:embed [^.]*.md
var Pages embed.FS
