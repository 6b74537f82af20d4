configure_file(input: 'nghttp2ver.h.in', output: 'nghttp2ver.h',
  configuration: {'PACKAGE_VERSION': meson.project_version(), 'PACKAGE_VERSION_NUM': '0x014000'})
