package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/controller"
	"logbook/engine/metadata"
)

// mechanismNumbers maps the mechanism IDs of KIP-554 to SCRAM mechanisms.
var mechanismNumbers = map[int8]metadata.Mechanism{1: metadata.ScramSHA256, 2: metadata.ScramSHA512}

func mechanismNumber(m metadata.Mechanism) int8 {
	for n, other := range mechanismNumbers {
		if other == m {
			return n
		}
	}
	return 0
}

// handleDescribeUsers serves DescribeUserScramCredentials (KIP-554). It never returns salts or keys.
func (c *conn) handleDescribeUsers(q *kmsg.DescribeUserSCRAMCredentialsRequest) *kmsg.DescribeUserSCRAMCredentialsResponse {
	r := q.ResponseKind().(*kmsg.DescribeUserSCRAMCredentialsResponse)
	if r.ErrorCode = c.authorizeCluster(metadata.Describe); r.ErrorCode != 0 {
		return r
	}
	image := c.f.svc.Image()
	names, asked := image.Users(), len(q.Users) > 0
	if asked {
		names = nil
		for _, u := range q.Users {
			names = append(names, u.Name)
		}
	}
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			continue // the request lists this user twice
		}
		x := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
		x.User = name
		kept := image.User(name)
		switch {
		case slices.Contains(names[i+1:], name):
			x.ErrorCode, x.ErrorMessage = kerr.DuplicateResource.Code, new("the user appears more than once in the request")
		case len(kept) == 0:
			x.ErrorCode, x.ErrorMessage = kerr.ResourceNotFound.Code, new("the user does not exist")
		default:
			for _, m := range metadata.Mechanisms {
				if credential, ok := kept[m]; ok {
					info := kmsg.NewDescribeUserSCRAMCredentialsResponseResultCredentialInfo()
					info.Mechanism, info.Iterations = mechanismNumber(m), int32(credential.Iterations)
					x.CredentialInfos = append(x.CredentialInfos, info)
				}
			}
		}
		r.Results = append(r.Results, x)
	}
	return r
}

// handleAlterUsers serves AlterUserScramCredentials (KIP-554). Passwords arrive already salted and hashed.
func (c *conn) handleAlterUsers(q *kmsg.AlterUserSCRAMCredentialsRequest) *kmsg.AlterUserSCRAMCredentialsResponse {
	r := q.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	changes := map[string]map[metadata.Mechanism]*metadata.Credential{}
	failed := map[string]*kerr.Error{}
	var names []string
	note := func(name string, mechanism int8, credential *metadata.Credential, err *kerr.Error) {
		if !slices.Contains(names, name) {
			names, changes[name] = append(names, name), map[metadata.Mechanism]*metadata.Credential{}
		}
		m, known := mechanismNumbers[mechanism]
		_, twice := changes[name][m]
		switch {
		case c.authorizeCluster(metadata.Alter) != 0:
			err = kerr.ClusterAuthorizationFailed
		case name == "":
			err = kerr.UnacceptableCredential
		case !known:
			err = kerr.UnsupportedSaslMechanism
		case twice:
			err = kerr.DuplicateResource
		}
		if err != nil && failed[name] == nil {
			failed[name] = err
		}
		changes[name][m] = credential
	}
	for _, d := range q.Deletions {
		var err *kerr.Error
		if _, there := c.f.svc.Image().User(d.Name)[mechanismNumbers[d.Mechanism]]; !there {
			err = kerr.ResourceNotFound
		}
		note(d.Name, d.Mechanism, nil, err)
	}
	for _, u := range q.Upsertions {
		credential, err := metadata.SaltedCredential(mechanismNumbers[u.Mechanism], u.SaltedPassword, u.Salt, int(u.Iterations))
		if err != nil {
			note(u.Name, u.Mechanism, &credential, kerr.UnacceptableCredential)
			continue
		}
		note(u.Name, u.Mechanism, &credential, nil)
	}
	for _, name := range names {
		x := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		x.User = name
		if ke := failed[name]; ke != nil {
			x.ErrorCode, x.ErrorMessage = ke.Code, new(ke.Description)
			r.Results = append(r.Results, x)
			continue
		}
		change := controller.UserChange{Name: name, Credentials: changes[name]}
		action, logged := userDetails(change)
		err := c.runAdmin(action, logged, func(done func(error)) { c.f.svc.ChangeUser(change, done) })
		if err != nil {
			x.ErrorCode, x.ErrorMessage = errorCode(err), new(err.Error())
		}
		r.Results = append(r.Results, x)
	}
	return r
}
