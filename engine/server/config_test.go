package server

import (
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// fill recursively sets every exported field of a struct to a non-zero value.
func fill(t *testing.T, v reflect.Value) {
	for i := range v.NumField() {
		f := v.Field(i)
		if !v.Type().Field(i).IsExported() {
			continue
		}
		switch f.Kind() {
		case reflect.String:
			f.SetString("x")
		case reflect.Bool:
			f.SetBool(true)
		case reflect.Int, reflect.Int32, reflect.Int64:
			f.SetInt(7)
		case reflect.Slice:
			f.Set(reflect.MakeSlice(f.Type(), 1, 1))
		case reflect.Map:
			f.Set(reflect.MakeMap(f.Type()))
		case reflect.Struct:
			fill(t, f)
		}
	}
}

// assertSame compares two structs and asserts that fields with the same name and type have the same value, except for
// the listed fields.
func assertSame(t *testing.T, from, to any, but ...string) {
	a, b := reflect.ValueOf(from), reflect.ValueOf(to)
	compared := 0
	for i := range a.NumField() {
		name := a.Type().Field(i).Name
		other, ok := b.Type().FieldByName(name)
		if !ok || !other.IsExported() || other.Type != a.Field(i).Type() || slices.Contains(but, name) || a.Field(i).Kind() == reflect.Func {
			continue
		}
		compared++
		assert.Equal(t, a.Field(i).Interface(), b.FieldByIndex(other.Index).Interface(), "%s does not reach %s", name, b.Type())
	}
	assert.Greater(t, compared, 15)
}

// Each setting must be copied from Settings to Config, or it would have no effect.
func TestSettingsArePropagated(t *testing.T) {
	var s Settings
	fill(t, reflect.ValueOf(&s).Elem())
	s.TLSCert, s.TLSKey, s.TLSCA, s.TLSClientCA, s.TLSExternalOnly, s.Peers = "", "", "", "", false, nil
	c, err := s.Config(nil)
	require.NoError(t, err)
	assertSame(t, s, c, "Peers") // skip Peers, because the conversion removes this broker from the list
}

// The broker logs a warning if it is configured to elect leaders without consensus (LOGBOOK_CONTROLLER=first-alive),
// because that mode can lose acknowledged records.
func TestFirstAliveWarning(t *testing.T) {
	for controller, warns := range map[string]bool{"first-alive": true, "quorum": false, "manual": false} {
		s := DefaultSettings()
		s.Controller = controller
		var out strings.Builder
		_, err := s.Config(slog.New(slog.NewTextHandler(&out, nil)))
		require.NoError(t, err)
		assert.Equal(t, warns, strings.Contains(out.String(), "can lose acknowledged records"), controller)
	}
}

func TestSuspiciousSettingsCauseWarnings(t *testing.T) {
	for _, c := range []struct {
		variable, value, want string // want is empty if no warning is expected
	}{
		{"LOGBOOK_RETENTION_BYTES", "10", "is a unit missing"}, {"LOGBOOK_RETENTION_BYTES", "10GB", ""}, {"LOGBOOK_RETENTION_BYTES", "0", ""},
		{"LOGBOOK_SUPER_USERS", "*", "a suspicious name"}, {"LOGBOOK_SUPER_USERS", "admin, root", ""},
	} {
		s, err := LoadSettings(func(name string) (string, bool) {
			if name != c.variable {
				return "", false
			}
			return c.value, true
		})
		require.NoError(t, err)
		var out strings.Builder
		_, err = s.Config(slog.New(slog.NewTextHandler(&out, nil)))
		require.NoError(t, err)
		assert.Contains(t, out.String(), c.want, "%+v", c)
		assert.Equal(t, c.want == "", out.Len() == 0, "%+v: %s", c, out.String())
	}
}

// An empty environment yields the documented defaults.
func TestDefaultSettings(t *testing.T) {
	s := DefaultSettings()
	assert.Equal(t, []any{"127.0.0.1", 8000, 9400, 9092, -1, -1, 1}, []any{
		s.Host, s.Port, s.BrokerPort, s.KafkaPort, s.ExternalPort, s.KafkaExternalPort, s.BrokerID,
	})
	assert.Equal(t, []any{
		true, 1, "logbook-data", 500 * time.Millisecond, 10 * time.Second, 30 * time.Second,
	}, []any{s.AutoCreate, s.Partitions, s.Data, s.HealthEvery, s.LagTimeout, s.MaintainEvery})
}
