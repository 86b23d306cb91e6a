package stream

import (
	"context"

	"logbook/engine/internal/fetcher"
)

// ErrTopicRecreated reports that a topic was deleted and created again while it was being read.
var ErrTopicRecreated = fetcher.ErrTopicRecreated

// topicIdentity detects that the topic of a partition was deleted and recreated.
type topicIdentity struct{ fetcher.Identity }

// fetch reads a partition. If the topic was recreated, it returns ErrTopicRecreated and the new log start offset.
func (i *topicIdentity) fetch(ctx context.Context, session FetchSession, q Fetch) (Fetched, error) {
	f, err := i.Fetch(ctx, fetchFunc(session), fetcher.Request(q))
	return Fetched(f), err
}

func fetchFunc(session FetchSession) fetcher.Func {
	return func(ctx context.Context, q fetcher.Request) (fetcher.Response, error) {
		f, err := session.Fetch(ctx, Fetch(q))
		return fetcher.Response(f), err
	}
}
