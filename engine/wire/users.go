package wire

// User is a user that can authenticate.
type User struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms" doc:"mechanisms with stored credentials: SCRAM-SHA-256, SCRAM-SHA-512"`
}

// ListUsersReply lists users, sorted.
type ListUsersReply struct {
	Users []User `json:"users"`
}

// SetPassword sets a user's password. The broker stores only salted SCRAM credentials.
type SetPassword struct {
	Name       string   `json:"name" doc:"1 to 249 bytes"`
	Password   string   `json:"password"`
	Mechanisms []string `json:"mechanisms,omitempty" doc:"empty selects all mechanisms"`
}

// DeleteUser deletes a user's credentials.
type DeleteUser struct {
	Name string `json:"name"`
}
