package sops

import "errors"

// ErrNotDecrypted is for an encrypted file whose content a bundle without decryption needs.
var ErrNotDecrypted = errors.New("it is encrypted with SOPS and would be deployed as ciphertext: set spec.decryption in the GitRepo or Bundle, " +
	"which decrypts all of its files. If the workload decrypts the file itself, put it in a ConfigMap, or commit it as base64 for the Secret's data")
