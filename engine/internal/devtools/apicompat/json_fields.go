package apicompat

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Fields returns the path and type of each field in a JSON document, such as ".topics[].name string". Nulls and empty
// arrays are omitted. mapPaths lists the objects that are maps with arbitrary keys; those keys are replaced by "*".
func Fields(document []byte, mapPaths ...string) ([]string, error) {
	var v any
	if err := json.Unmarshal(document, &v); err != nil {
		return nil, err
	}
	var out []string
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for k, field := range v {
				for _, w := range mapPaths {
					if w == path {
						k = "*"
					}
				}
				walk(path+"."+k, field)
			}
		case []any:
			for _, field := range v {
				walk(path+"[]", field)
			}
		case nil:
		default:
			kind := strings.NewReplacer("float64", "number", "bool", "boolean").Replace(fmt.Sprintf("%T", v))
			out = append(out, path+" "+kind)
		}
	}
	walk("", v)
	return out, nil
}
