project('c-ares', 'c', version: '1.34.9', license: 'MIT', meson_version: '>=1.0.0')

# These are the parts of POSIX that c-ares asks about. Linux and macOS both have them.
features = '''
  AF_INET6 ARPA_INET_H ARPA_NAMESER_H ASSERT_H CLOCK_GETTIME_MONOTONIC CONNECT DLFCN_H ERRNO_H FCNTL FCNTL_H FCNTL_O_NONBLOCK
  GETENV GETHOSTNAME GETIFADDRS GETTIMEOFDAY IFADDRS_H IF_INDEXTONAME IF_NAMETOINDEX INET_NTOP INET_PTON INTTYPES_H LIMITS_H
  MEMMEM NETDB_H NETINET_IN_H NETINET_TCP_H NET_IF_H PF_INET6 PIPE POLL POLL_H PTHREAD_H RECV RECVFROM SEND SENDTO SETSOCKOPT
  SIGNAL_H SOCKET STAT STDBOOL_H STDINT_H STDLIB_H STRCASECMP STRDUP STRINGS_H STRING_H STRNCASECMP STRNLEN STRUCT_ADDRINFO
  STRUCT_IN6_ADDR STRUCT_SOCKADDR_IN6 STRUCT_SOCKADDR_IN6_SIN6_SCOPE_ID STRUCT_SOCKADDR_STORAGE STRUCT_TIMEVAL SYS_IOCTL_H
  SYS_PARAM_H SYS_SELECT_H SYS_SOCKET_H SYS_STAT_H SYS_TIME_H SYS_TYPES_H SYS_UIO_H TIME_H UNISTD_H WRITEV
'''.split()
config = {'CARES_RANDOM_FILE': '"/dev/urandom"', 'CARES_THREADS': 1, 'GETHOSTNAME_TYPE_ARG2': 'size_t',
          'RECVFROM_TYPE_ARG3': 'size_t', 'SEND_TYPE_ARG1': 'int', 'SEND_TYPE_ARG2': 'const void *', 'SEND_TYPE_ARG3': 'size_t',
          'SEND_TYPE_ARG4': 'int'}
if host_machine.system() == 'linux'
  features += ['EPOLL', 'GETRANDOM', 'GETSERVBYNAME_R', 'GETSERVBYPORT_R', 'MSG_NOSIGNAL', 'PIPE2', 'SYS_EPOLL_H', 'SYS_RANDOM_H']
  config += {'GETSERVBYNAME_R_ARGS': 6, 'GETSERVBYPORT_R_ARGS': 6}
elif host_machine.system() == 'darwin'
  features += ['ARC4RANDOM_BUF', 'ARPA_NAMESER_COMPAT_H', 'AVAILABILITYMACROS_H', 'KQUEUE', 'SYS_EVENT_H']
else
  error('this build of c-ares is for Linux and macOS')
endif
foreach name : features
  config += {'HAVE_' + name: 1}
endforeach
configure_file(output: 'ares_config.h', configuration: config)

sources = run_command('sh', '-c', 'echo src/lib/*.c src/lib/*/*.c', check: true).stdout().split()
cares_include = include_directories('include', is_system: true)
cares_lib = static_library('cares', sources, include_directories: [cares_include, include_directories('src/lib', 'src/lib/include')],
  c_args: ['-DHAVE_CONFIG_H', '-DCARES_BUILDING_LIBRARY', '-D_GNU_SOURCE', '-w'], dependencies: dependency('threads'), pic: true,
  override_options: ['c_std=gnu11', 'werror=false', 'unity=off'])
cares_dep = declare_dependency(link_with: cares_lib, include_directories: cares_include, dependencies: dependency('threads'))
