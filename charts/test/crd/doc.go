// Package crd checks custom resources against the validation rules in the comments of their Go
// types: the markers of kubebuilder, from which the definitions (CRDs) are generated. It supports
// patterns, enumerations, lengths, bounds and required fields, but not rules in CEL.
package crd
