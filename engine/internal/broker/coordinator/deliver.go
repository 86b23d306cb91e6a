package coordinator

import "errors"

// Deliver handles a request from another broker. It returns false if the request is not for a coordinator.
func (s *Coordinator) Deliver(m Message, reply func(Message)) bool {
	switch m := m.(type) {
	case GroupsRequest:
		if m.Rewind != nil {
			s.rewindShard(*m.Rewind, func(ahead bool, err error) {
				r := Rewound{Ahead: ahead, All: true}
				r.Code, r.Err = s.encodeError(err)
				reply(GroupsResponse{ID: m.ID, Rewind: &r})
			})
			break
		}
		s.shards.listNames(func(names []string, err error) {
			r := GroupsResponse{ID: m.ID, Names: names}
			r.Code, r.Err = s.encodeError(err)
			reply(r)
		})
	case GroupRequest:
		s.shards.describe(m.Name, func(d GroupDescription, err error) {
			r := GroupResponse{ID: m.ID, Group: d}
			r.Code, r.Err = s.encodeError(err)
			reply(r)
		})
	case ShareStateRequest:
		s.handleShareState(m, func(r ShareStateResponse, err error) {
			r.ID, r.Superseded = m.ID, errors.Is(err, ErrSharedElsewhere)
			r.Code, r.Err = s.encodeError(err)
			reply(r)
		})
	case TransactionCheck:
		if m.Identify {
			s.findProducer(m.Producer.ID, func(r TransactionChecked) {
				r.ID = m.ID
				reply(r)
			})
			break
		}
		s.handleCheck(m, func(number int64, err error) { reply(s.checkResponse(m.ID, number, err)) })
	case TransactionEnd:
		s.writeMarker(m, func(err error) {
			r := TransactionEnded{ID: m.ID}
			r.Code, r.Err = s.encodeError(err)
			reply(r)
		})
	default:
		return false
	}
	return true
}
