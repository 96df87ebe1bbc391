// Package charts embeds the Helm charts beside it. Its tests render and lint them with Helm's own code.
//
// The tests may import Helm, the types of Kubernetes and the pure packages whose documents the charts write.
package charts
