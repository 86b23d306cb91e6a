package service_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/service"
)

// A user can have different passwords for SCRAM-SHA-256 and SCRAM-SHA-512, because Kafka's tools set them separately.
// Both must be accepted.
func TestLogInChecksEveryMechanism(t *testing.T) {
	b := start(t, 1, func(*service.Config) {})
	change := controller.UserChange{Name: "dashboard", Credentials: map[metadata.Mechanism]*metadata.Credential{}}
	for mechanism, password := range map[metadata.Mechanism]string{metadata.ScramSHA256: "first", metadata.ScramSHA512: "second"} {
		credential, err := metadata.NewCredential(mechanism, password, []byte("0123456789abcdef"), 4096)
		require.NoError(t, err)
		change.Credentials[mechanism] = &credential
	}
	_, err := await(b, "a user", func(done func(bool, error)) { b.all[1].ChangeUser(change, func(err error) { done(true, err) }) })
	require.NoError(t, err)
	for range 5 { // repeat, because the credentials are checked in random map order
		for password, want := range map[string]bool{"first": true, "second": true, "third": false} {
			_, ok := b.all[1].Access().LogIn("dashboard", password)
			require.Equal(t, want, ok, password)
		}
	}
}
