package cluster

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/resource"
)

// failed names the object in an error. It returns nil for nil.
func failed(verb string, info *resource.Info, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s: %w", verb, describe(info), shorten(err))
}

var immutable = regexp.MustCompile(`(?i)\bimmutable($|[\s,.\]])|Forbidden: updates to|may not change once set|may not be changed` +
	`|cannot change roleRef|pod updates may not change`)

// isImmutable reports whether the API server refused to change a field of an existing object.
func isImmutable(err error) bool { return err != nil && immutable.MatchString(shorten(err).Error()) }

func causesOf(err error) []metav1.StatusCause {
	var status apierrors.APIStatus
	if !errors.As(err, &status) || status.Status().Details == nil {
		return nil
	}
	return status.Status().Details.Causes
}

// longValue matches a rejected value that would bury the reason after it. It can be a whole pod template or Secret.
var longValue = regexp.MustCompile(`(?s)^Invalid value: (?:"(?:[^"\\]|\\.){120,}"|[^"].{120,}[}\]]): `)

// shorten removes long values from a validation error.
func shorten(err error) error {
	var status *apierrors.StatusError
	if !errors.As(err, &status) || !apierrors.IsInvalid(err) {
		return err
	}
	short := *status
	for _, cause := range causesOf(err) {
		if value := longValue.FindString(cause.Message); value != "" {
			short.ErrStatus.Message = strings.ReplaceAll(short.ErrStatus.Message, value, "")
		}
	}
	return &short
}
