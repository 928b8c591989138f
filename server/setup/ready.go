package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"catbird/server/config"
)

const (
	requestTimeout = 5 * time.Second
	maxResponse    = 4 << 20
)

var expiryMetric = regexp.MustCompile(`(?m)^certificate_expiry_timestamp_seconds (\S+)$`)

// CheckReady returns an error unless the node with these settings serves requests. With SERVER_PORT=0, there is no
// port to ask, and it returns nil.
func CheckReady(ctx context.Context, c *config.Config) error {
	if c.Server.Port == 0 {
		return nil
	}
	_, err := get(ctx, c.Server, "/health/ready")
	return err
}

// CheckSettled returns an error while the node has no valid certificate, and its attempt to get one has not ended.
func CheckSettled(ctx context.Context, c *config.Config) error {
	if c.Site.Directory() == "" || c.Server.Port == 0 {
		return nil
	}
	health, err := get(ctx, c.Server, "/health")
	if err != nil || strings.Contains(health, "the certificate of "+c.Site.Domain) {
		return err
	}
	metrics, err := get(ctx, c.Server, "/metrics")
	if err != nil {
		return err
	}
	if m := expiryMetric.FindStringSubmatch(metrics); m != nil {
		if expiry, err := strconv.ParseFloat(m[1], 64); err == nil && int64(expiry) > time.Now().Unix() {
			return nil
		}
	}
	return errors.New("the node is waiting for its certificate")
}

func get(ctx context.Context, s config.Server, path string) (string, error) {
	// A connection to the unspecified address reaches this machine.
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+net.JoinHostPort(s.Host, strconv.Itoa(s.Port))+path, nil)
	if err != nil {
		return "", err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: requestTimeout}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s responds with %s", path, response.Status)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponse))
	return string(body), err
}
