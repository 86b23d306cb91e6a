package controller

import (
	"maps"
	"slices"
	"strings"

	"logbook/engine/topic"
)

// ListEdit adds elements to a list setting or removes them, like Kafka's APPEND and SUBTRACT.
type ListEdit struct {
	Elements  string `json:"elements"` // separated by commas
	Subtract  bool   `json:"subtract,omitempty"`
	Inherited string `json:"inherited,omitempty"` // the list of a resource that has not set its own
}

// ListEdits holds edits by the name of their setting. The controller applies them to the latest
// metadata, so that concurrent edits of one list all take effect.
type ListEdits map[string]ListEdit

// Resolve returns a copy of changes that also sets each edited list, starting from the current
// settings of the resource.
func (edits ListEdits) Resolve(current topic.Settings, changes map[string]*string) map[string]*string {
	out := map[string]*string{}
	maps.Copy(out, changes)
	for name, edit := range edits {
		list, set := current[name]
		if !set {
			list = edit.Inherited
		}
		out[name] = new(edit.apply(list))
	}
	return out
}

// apply returns the edited list. An appended element that is already there keeps its place.
func (e ListEdit) apply(list string) string {
	all := splitList(list)
	for _, element := range splitList(e.Elements) {
		switch {
		case e.Subtract:
			all = slices.DeleteFunc(all, func(x string) bool { return x == element })
		case !slices.Contains(all, element):
			all = append(all, element)
		}
	}
	return strings.Join(all, ",")
}

func splitList(list string) (elements []string) {
	for element := range strings.SplitSeq(list, ",") {
		if element = strings.TrimSpace(element); element != "" {
			elements = append(elements, element)
		}
	}
	return elements
}
