package archive

import (
	"reflect"
	"slices"
	"testing"
)

func TestFlagsRepeatEverySettingOfABucket(t *testing.T) {
	var l Location
	for field, value := range reflect.ValueOf(&l).Elem().Fields() {
		if value.Kind() == reflect.Bool {
			value.SetBool(true)
		} else {
			value.SetString("s3://" + field.Name)
		}
	}
	for field := range reflect.TypeFor[Location]().Fields() {
		if flag := "--" + field.Tag.Get("name"); field.Name != "URL" && !slices.Contains(l.flags(), flag) {
			t.Errorf("%s is missing from %q", flag, l.flags())
		}
	}
}
