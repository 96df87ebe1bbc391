// Package kube holds what controllers share: watches, work queues, status updates and protection against stale caches.
// Its subpackages build rest configs (clientconfig), clients and caches (clientfactory), the process runtime (process)
// and ServiceAccount tokens (satoken). None of them imports a controller or the agent.
package kube
