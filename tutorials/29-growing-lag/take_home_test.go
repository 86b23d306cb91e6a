//go:build exhaustive

package lesson

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/internal/faketb"
)

func TestTheCheckAcceptsTheSolution(t *testing.T) {
	t.Parallel()
	checkKeepsMoving(t, dispatchAnswer)
}

// givingUpAt returns the solution, except that it takes a status for a permanent failure.
func givingUpAt(temporary int) Dispatch {
	return func(ctx context.Context, opts []kgo.Opt, log *slog.Logger, book Book) error {
		mistaken := func(ctx context.Context, id, postcode string) (int, error) {
			status, err := book(ctx, id, postcode)
			if status == temporary {
				return http.StatusUnprocessableEntity, nil
			}
			return status, err
		}
		return dispatchAnswer(ctx, opts, log, mistaken)
	}
}

func TestTheCheckRejectsADeadLetterForATemporaryStatus(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		t.Run(strconv.Itoa(status), func(t *testing.T) {
			t.Parallel()
			err := faketb.Run("check", func(t testing.TB) { checkKeepsMoving(t, givingUpAt(status)) })
			require.ErrorContains(t, err, "set aside (failed calls get status "+strconv.Itoa(status))
		})
	}
}

func TestTheCheckRejectsANumericPostcode(t *testing.T) {
	t.Parallel()
	service := func(ctx context.Context, opts []kgo.Opt, log *slog.Logger, book Book) error {
		numeric := func(ctx context.Context, id, postcode string) (int, error) {
			err := json.Unmarshal([]byte(strconv.Quote(postcode)), new(json.Number))
			if err != nil {
				return http.StatusUnprocessableEntity, nil
			}
			return book(ctx, id, postcode)
		}
		return dispatchAnswer(ctx, opts, log, numeric)
	}

	err := faketb.Run("check", func(t testing.TB) { checkKeepsMoving(t, service) })
	require.ErrorContains(t, err, "only the invalid order")
}

func TestTheCheckRejectsRetryingAValueThatCannotBeDecoded(t *testing.T) {
	t.Parallel()
	err := faketb.Run("check", func(t testing.TB) { checkCutOffOrder(t, dispatch) })
	require.ErrorContains(t, err, "cannot be decoded must be set aside")
}
