package main

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/server"
)

// healthCommand probes the local broker. It serves as the health check in containers that have no shell or curl.
func healthCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
		Use: "health", Short: "Check the health of the local broker", Args: checkArgs(cobra.NoArgs),
		Long: "Health requests GET /api/health at LOGBOOK_HOST and LOGBOOK_PORT, and exits with 0 if the broker is healthy.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			timeout := o.timeoutOr(cmd, 3*time.Second)
			s, err := server.LoadSettings(os.LookupEnv)
			if err != nil {
				return usageError{err}
			}
			host := s.Host
			if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
				host = "127.0.0.1"
			}
			c, scheme := http.Client{Timeout: timeout}, "http"
			if s.TLSCert != "" && !s.TLSExternalOnly {
				// The probe goes to the local broker and carries no secret, so the certificate is not verified.
				c.Transport, scheme = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}, "https" //nolint:gosec // local, sends no secrets
			}
			url := fmt.Sprintf("%s://%s/api/health", scheme, net.JoinHostPort(host, fmt.Sprint(s.Port)))
			req, err := http.NewRequestWithContext(cmd.Context(), http.MethodGet, url, nil)
			if err != nil {
				return usageError{err}
			}

			res, err := c.Do(req)
			if err != nil {
				return &hintedError{err, exitUnreachable, "check that the broker is running, and that LOGBOOK_HOST and LOGBOOK_PORT match its settings"}
			}
			defer res.Body.Close()
			if res.StatusCode != http.StatusOK {
				return fmt.Errorf("health check failed: HTTP %s", res.Status)
			}
			_, err = io.Copy(cmd.OutOrStdout(), io.LimitReader(res.Body, 1<<16))
			return err
		},
	}, rules{
		conflicts: []flagRule{{
			others: append([]string{"broker"}, credentialFlags...),
			why:    "it queries the local broker at LOGBOOK_HOST and LOGBOOK_PORT",
		}},
		unknownFlags: map[string]string{
			"host": "set the environment variable LOGBOOK_HOST instead",
			"port": "set the environment variable LOGBOOK_PORT instead",
		},
	})
}
