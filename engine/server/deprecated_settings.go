package server

import (
	"time"

	"logbook/engine/metadata"
)

// deprecatedValues remembers the previous values of the deprecated Settings fields, so that Settings.Current can tell
// which ones the caller changed.
type deprecatedValues struct {
	checkEvery, lag, gone, gather              time.Duration
	roles                                      metadata.Role
	kafkaHost, externalHost, kafkaExternalHost string
}

// Current returns a copy of s with each deprecated field synchronized with the field that replaces it, such as Lag
// with LagTimeout. If the caller has changed the deprecated field, its value wins.
func (s Settings) Current() Settings {
	was := &s.deprecated
	syncDeprecated(&s.CheckEvery, &s.HealthEvery, &was.checkEvery)
	syncDeprecated(&s.Lag, &s.LagTimeout, &was.lag)
	syncDeprecated(&s.Gone, &s.UnreachableTimeout, &was.gone)
	syncDeprecated(&s.Gather, &s.InitialRebalanceDelay, &was.gather)
	syncDeprecated(&s.Roles, &s.Role, &was.roles)
	syncDeprecated(&s.KafkaHost, &s.KafkaAdvertise, &was.kafkaHost)
	syncDeprecated(&s.ExternalHost, &s.ExternalAdvertise, &was.externalHost)
	syncDeprecated(&s.KafkaExternalHost, &s.KafkaExternalAdvertise, &was.kafkaExternalHost)
	return s
}

func syncDeprecated[T comparable](deprecated, present, was *T) {
	if *deprecated != *was {
		*present = *deprecated
	}
	*deprecated, *was = *present, *present
}
