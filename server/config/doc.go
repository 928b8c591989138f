// Package config defines the settings of a node: flags, the environment variables that set them, their
// defaults, and their valid values. Operators depend on the names of the variables.
//
// The struct tags of [Config] define the flags and their help texts for the kong parser. An invalid
// value results in a one-line error that names the variable and never contains a secret.
package config
