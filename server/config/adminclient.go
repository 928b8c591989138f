package config

import (
	"time"

	"catbird/cluster/transport"
	"catbird/router/admin"
)

// AdminClient returns the configuration for an admin API client. secret is the value of
// CLUSTER_SECRET or of [ReadOwnSecret]. With "", a node refuses the client.
// timeout limits each request; 0 means no limit.
func AdminClient(secret string, timeout time.Duration) (admin.ClientConfig, error) {
	secrets, err := Cluster{Secret: Secret(secret)}.Secrets()
	if err != nil {
		return admin.ClientConfig{}, err
	}
	credentials, err := transport.OperatorCredentials(secrets)
	if err != nil {
		return admin.ClientConfig{}, err
	}
	return admin.ClientConfig{Credentials: credentials, Timeout: timeout}, nil
}
