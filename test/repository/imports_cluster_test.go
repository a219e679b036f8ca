package repository

// clusterImports covers replication.
var clusterImports = map[string]room{
}
