package health

// Protection says how a node checks its clients. Each node checks only its own.
type Protection struct {
	Users    bool `json:"users,omitempty"`
	ClientCA bool `json:"client_ca,omitempty"`
}

// With returns the checks that p or other makes.
func (p Protection) With(other Protection) Protection {
	return Protection{Users: p.Users || other.Users, ClientCA: p.ClientCA || other.ClientCA}
}

// Shared returns the checks that both p and other make.
func (p Protection) Shared(other Protection) Protection {
	return Protection{Users: p.Users && other.Users, ClientCA: p.ClientCA && other.ClientCA}
}

// Lacks returns the flag of a check that required has and p has not, or "".
func (p Protection) Lacks(required Protection) string {
	switch {
	case required.Users && !p.Users:
		return "--auth-file"
	case required.ClientCA && !p.ClientCA:
		return "--tls-client-ca"
	}
	return ""
}
