package main

import (
	"fmt"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// push uploads a multi-platform image under each of its names, with the credentials of docker login or podman login.
func push(r release, all []made) error {
	index := indexOf(all)
	for _, repository := range r.Names {
		// Strict validation requires a registry, so that the default names are never pushed to Docker Hub.
		tag, err := name.NewTag(repository+":"+r.Version, name.StrictValidation)
		if err != nil {
			return fmt.Errorf("image name %s: %w", repository, err)
		}
		if err := remote.WriteIndex(tag, index, remote.WithAuthFromKeychain(authn.DefaultKeychain)); err != nil {
			return fmt.Errorf("pushing %s: %w", tag, err)
		}
		fmt.Println("Pushed:", tag)
	}
	return nil
}
