package registry

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"weensydb/client"
)

// Resolve returns the endpoints of a name, least loaded first.
func Resolve(ctx context.Context, db Reader, name string) ([]Endpoint, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	services, _, err := List(ctx, db, name+"/", "", 1)
	if len(services) == 0 {
		return nil, err
	}
	return services[0].Endpoints, nil
}

// List returns the first services, by name, that have the prefix and sort after the given name,
// and whether there are more than limit. A prefix that ends in a slash matches one name.
func List(ctx context.Context, db Reader, prefix, after string, limit int) (services []Service, more bool, err error) {
	if prefix != "" {
		if err := CheckName(strings.TrimSuffix(prefix, "/")); err != nil {
			return nil, false, err
		}
	}
	var held []client.HeldLock
	if paged, ok := db.(PagedReader); ok && !strings.HasSuffix(prefix, "/") {
		held, err = paged.LocksOfPage(prefix, after, limit)
	} else {
		held, err = db.Locks(ctx, Root+prefix)
	}
	if err != nil {
		return nil, false, explain(err)
	}
	services = group(held, after)
	if more = len(services) > limit; more {
		services = services[:limit]
	}
	if err := readLoads(ctx, db, services); err != nil {
		return nil, false, err
	}
	return services, more, nil
}

// group turns sorted locks into the services after a name. It skips locks that are not registrations.
func group(held []client.HeldLock, after string) (services []Service) {
	for _, l := range held {
		name, addr, _ := strings.Cut(strings.TrimPrefix(l.Name, Root), "/")
		if name <= after || Check(name, Endpoint{Addr: addr}) != nil {
			continue
		}
		if len(services) == 0 || services[len(services)-1].Name != name {
			services = append(services, Service{Name: name})
		}
		last := &services[len(services)-1]
		last.Endpoints = append(last.Endpoints, Endpoint{Addr: addr, TTL: l.TTL})
	}
	// As locks, "a.b/" sorts before "a/".
	slices.SortFunc(services, func(a, b Service) int { return strings.Compare(a.Name, b.Name) })
	return services
}

// readLoads fills in the loads, and sorts each service's endpoints by them.
func readLoads(ctx context.Context, db Reader, services []Service) error {
	var keys []string
	for _, s := range services {
		for _, e := range s.Endpoints {
			keys = append(keys, Prefix(s.Name)+e.Addr)
		}
	}
	if len(keys) == 0 {
		return nil
	}
	items, err := db.GetMulti(ctx, keys...)
	if err != nil {
		return err
	}
	for _, s := range services {
		for i, e := range s.Endpoints {
			s.Endpoints[i].Load = parseLoad(items[Prefix(s.Name)+e.Addr].Value)
		}
		slices.SortStableFunc(s.Endpoints, func(a, b Endpoint) int { return cmp.Compare(a.Load, b.Load) })
	}
	return nil
}

// parseLoad returns 0 for a value that is not a load.
func parseLoad(value []byte) uint32 {
	load, err := strconv.ParseUint(string(value), 10, 32)
	if err != nil {
		return 0
	}
	return uint32(load)
}
