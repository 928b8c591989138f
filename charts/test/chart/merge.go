package chart

import "maps"

// Merge returns a overridden by b, as Helm merges files of values: maps are merged, everything
// else is replaced. It modifies neither argument.
func Merge(a, b Values) Values {
	out := make(Values, len(a)+len(b))
	maps.Copy(out, a)
	for key, value := range b {
		base, baseIsMap := out[key].(Values)
		override, overrideIsMap := value.(Values)
		if baseIsMap && overrideIsMap {
			value = Merge(base, override)
		}
		out[key] = value
	}
	return out
}
