version: v2
clean: true
inputs:
  - directory: ../../api
plugins:
  - local: protoc-gen-es
    out: gen
    opt: [target=js, import_extension=js]
