// Package render turns the files of a bundle into the objects and hooks of a Helm release. It runs the chart's templates and
// kustomize, adds plain manifests, sets namespaces and labels the objects as the bundle's. It opens no connection itself.
//
// It may import the pure packages, Helm's chart and template packages and kustomize; never a client.
package render
