package sqlite

import (
	"context"
	"database/sql"
	"encoding/hex"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// PublishKeyPackages registers a device and stores its key packages.
func (s *Store) PublishKeyPackages(ctx context.Context, p persistence.KeyPackageUpload) (change persistence.DeviceChange, err error) {
	r := p.Request
	err = s.write(ctx, "publish key packages", func(c *conn) error {
		prior, err := recordByKey(c, "", persistence.RequestKey{Caller: r.Caller, Endpoint: conversation.OpPublishKeyPackage, Key: r.Key})
		if err != nil {
			return err
		}
		if prior != nil {
			_, err := conversation.ReplayResult(r, *prior)
			return err
		}
		size := 0
		for _, k := range p.Packages {
			size += len(k.Data)
		}
		if err := c.takeRoom(size); err != nil {
			return err
		}
		if change, err = admitDevice(c, p); err != nil {
			return err
		}
		if err := publish(c, p); err != nil || r.Key == "" {
			return err
		}
		return insertRecord(c, "", &conversation.IdempotencyRecord{
			ID: r.ID, Caller: r.Caller, Endpoint: conversation.OpPublishKeyPackage, Key: r.Key, Digest: r.Digest,
			Result: conversation.Result{ID: r.ID, At: time.Now()},
		})
	})
	return change, err
}

func publish(c *conn, p persistence.KeyPackageUpload) error {
	did, now := p.Request.Caller, micros(time.Now())
	hashes, suites, lastResorts := []string{}, []string{}, []string{}
	for _, k := range p.Packages {
		hash := hex.EncodeToString(k.Hash)
		if hashes, suites = append(hashes, hash), append(suites, k.CipherSuite); k.LastResort {
			lastResorts = append(lastResorts, k.CipherSuite)
		}
		_, err := c.exec(`
			INSERT INTO catbird_key_packages (did, catbird_device, cipher_suite, key_data, key_package_hash, created_at, expires_at, catbird_last_resort)
			SELECT ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8 WHERE NOT EXISTS (SELECT 1 FROM catbird_used_key_packages WHERE did = ?1 AND hash = ?5)
			ON CONFLICT DO NOTHING`,
			did, p.Device, k.CipherSuite, blob(k.Data), hash, now, micros(k.Expires), k.LastResort)
		if err != nil {
			return err
		}
	}
	_, err := c.exec(`
		DELETE FROM catbird_key_packages WHERE did = ?1 AND catbird_device = ?2 AND consumed = 0
			AND key_package_hash NOT IN (SELECT value FROM json_each(?3))
			AND (?4 OR catbird_last_resort AND cipher_suite IN (SELECT value FROM json_each(?5)))`,
		did, p.Device, jsonList(hashes), p.Replace, jsonList(lastResorts))
	if err != nil {
		return err
	}
	tooMany, err := c.row(`
		SELECT 1 FROM catbird_key_packages WHERE did IN (SELECT did FROM catbird_devices WHERE account = ?1) AND catbird_device = ?2
			AND cipher_suite IN (SELECT value FROM json_each(?3)) AND consumed = 0 AND expires_at > ?4 AND NOT catbird_last_resort
		GROUP BY cipher_suite HAVING count(*) > ?5`, conversation.Account(did), p.Device, jsonList(suites), now, p.Limit).found(new(int))
	if tooMany {
		return conversation.ErrTooManyKeyPackages
	}
	return err
}

// ListKeyPackages returns the usable key packages of a device.
func (s *Store) ListKeyPackages(ctx context.Context, did, device string) (out []persistence.KeyPackage, err error) {
	err = s.query(ctx, "list key packages", func(c *conn) error {
		return c.eachRow(func(rows *sql.Rows) error {
			k, err := scanKeyPackage(rows, did)
			out = append(out, k)
			return err
		}, `SELECT cipher_suite, NULL, key_package_hash, expires_at, catbird_device, catbird_last_resort FROM catbird_key_packages
			WHERE did = ?1 AND catbird_device = ?2 AND consumed = 0 AND expires_at > ?3 ORDER BY id`, did, device, micros(time.Now()))
	})
	return out, err
}

// FindKeyPackages returns one key package for each device and cipher suite.
func (s *Store) FindKeyPackages(ctx context.Context, q persistence.KeyPackagesQuery) ([]persistence.KeyPackage, error) {
	var out []persistence.KeyPackage
	err := s.snapshot(ctx, "find key packages", func(c *conn) error {
		size, at := 0, micros(time.Now())
		seen := make(map[string]bool, len(q.DIDs))
		for _, did := range q.DIDs {
			if seen[did] {
				continue
			}
			seen[did] = true
			err := c.eachRow(func(rows *sql.Rows) error {
				k, err := scanKeyPackage(rows, did)
				if size += len(k.Data); err == nil && size > q.MaxBytes {
					err = conversation.NewError(conversation.TooManyDids, "dids: their key packages are more than %d bytes", q.MaxBytes)
				}
				out = append(out, k)
				return err
			}, `SELECT cipher_suite, key_data, key_package_hash, expires_at, catbird_device, catbird_last_resort FROM catbird_key_packages JOIN (
					SELECT id, row_number() OVER (PARTITION BY catbird_device, cipher_suite ORDER BY catbird_last_resort, random()) AS place FROM catbird_key_packages
					WHERE did = ?1 AND consumed = 0 AND expires_at > ?2 AND (?3 = '' OR cipher_suite = ?3)
						AND NOT EXISTS (SELECT 1 FROM catbird_blocks WHERE account = ?4 AND blocked = ?5))
				USING (id) WHERE place = 1 ORDER BY catbird_device, cipher_suite`, did, at, q.CipherSuite, conversation.Account(did), conversation.Account(q.Caller))
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

func scanKeyPackage(rows *sql.Rows, did string) (persistence.KeyPackage, error) {
	k := persistence.KeyPackage{DID: did}
	var hash string
	var expires int64
	if err := rows.Scan(&k.CipherSuite, &k.Data, &hash, &expires, &k.Device, &k.LastResort); err != nil {
		return k, err
	}
	k.Expires = fromMicros(expires)
	var err error
	k.Hash, err = hex.DecodeString(hash)
	return k, err
}
