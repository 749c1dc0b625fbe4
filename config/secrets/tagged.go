package secrets

import "reflect"

// Tagged returns the string values of the configuration fields whose "secret" struct tag equals tag.
func Tagged(config any, tag string) []string { return collect(reflect.ValueOf(config), tag, false) }

func collect(v reflect.Value, tag string, wanted bool) (found []string) {
	v = reflect.Indirect(v)
	switch v.Kind() {
	case reflect.String:
		if wanted && v.Len() > 0 {
			found = []string{v.String()}
		}
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			found = append(found, collect(element, tag, wanted)...)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				found = append(found, collect(value, tag, field.Tag.Get("secret") == tag)...)
			}
		}
	default:
	}
	return found
}
