package server

import (
	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/wire"
)

// listGroupSettings returns the settings of the groups whose configuration the client may describe.
func (s *session) listGroupSettings() *wire.GroupSettings {
	image := s.b.service.Image()
	all := &wire.GroupSettings{Groups: []wire.ConfiguredGroup{}}
	for _, name := range image.ConfiguredGroups() {
		if s.b.service.Access().Authorize(s.caller, metadata.DescribeConfigs, metadata.GroupResource, name) {
			all.Groups = append(all.Groups, wire.ConfiguredGroup{Group: name, Settings: image.GroupSettings(name)})
		} else {
			all.Hidden = true
		}
	}
	return all
}

func changeGroupSettings(s *session, q wire.CommitOffsets, reply func(any, error)) {
	if !q.Reset || len(q.Offsets) > 0 {
		reply(nil, badRequest("a change of the settings of group %q needs reset, and no offsets", q.Group))
		return
	}

	change := controller.GroupSettingsChange{Group: q.Group, Settings: map[string]*string{}}
	for name, value := range q.Settings {
		change.Settings[name] = &value
	}
	s.b.service.ChangeGroup(change, replyEmpty(reply))
}
