# Envoy 1.39 or later in front of one NoriKV node, with TLS, client certificates and a bearer token.
# Start it with `envoy -c envoy.yaml`. docs/deployment.md has the rules that it follows.
#
# You can delete the check of the token, but keep that of client certificates. This file weakens
# Envoy's defence against rapid resets, which is acceptable only because a client needs a certificate.
#
# There is no section `admin`, so Envoy opens no admin port.

static_resources:
  listeners:
  - name: norikv
    address:
      socket_address: {address: 10.0.0.1, port_value: 7443}
    filter_chains:
    - transport_socket:
        name: envoy.transport_sockets.tls
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext
          # By default Envoy also accepts a client that presents no certificate.
          require_client_certificate: true
          common_tls_context:
            # Clients negotiate HTTP/2 with ALPN, which Envoy does not offer by default.
            alpn_protocols: [h2]
            tls_certificates:
            - certificate_chain: {filename: '/etc/norikv/server.pem'}
              private_key: {filename: '/etc/norikv/server.pem.key'}
            validation_context:
              trusted_ca: {filename: '/etc/norikv/clients-ca.pem'}
      filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: norikv
          # The opening of a shard may take 15 minutes, and the default is 5.
          stream_idle_timeout: 960s
          http2_protocol_options:
            # The default of 1,024 leaves no room for the topology stream and cancelled reads.
            max_concurrent_streams: 2048
            # A client resets requests that time out or are cancelled. By default Envoy allows
            # 1,000 resets at once and 33 more each second, and closes the connection beyond that.
            # Envoy before 1.39 rejects these two fields. They weaken its defence against rapid
            # resets (CVE-2023-44487).
            stream_reset_burst: 100000
            stream_reset_rate: 100000
          route_config:
            virtual_hosts:
            - name: norikv
              domains: ['*']
              routes:
              - match:
                  prefix: /
                  headers:
                  - name: authorization
                    # Keep the single quotes, here and in the paths. Write a ' as ''.
                    string_match: {exact: 'Bearer REPLACE-WITH-A-SECRET'}
                # Add no retry_policy, because a repeated write can be applied twice.
                route:
                  cluster: norikv
                  # The default of 15 s would end the topology stream, and abort a slow opening
                  # of a shard.
                  timeout: 0s
              # Clients get this as `unauthenticated`, and renew their token. Envoy's RBAC filter
              # would give them `permission_denied` instead.
              - match: {prefix: /}
                direct_response: {status: 401}
          http_filters:
          - name: envoy.filters.http.router
            typed_config:
              '@type': type.googleapis.com/envoy.extensions.filters.http.router.v3.Router

  clusters:
  - name: norikv
    load_assignment:
      cluster_name: norikv
      endpoints:
      - lb_endpoints:
        - endpoint:
            address:
              socket_address: {address: 127.0.0.1, port_value: 7447}
    circuit_breakers:
      thresholds:
      # All clients share these limits, whose default is 1,024. The second one counts the requests
      # that wait for a connection to the node. 100,000 is enough for about 50 busy clients.
      - max_requests: 100000
        max_pending_requests: 100000
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        '@type': type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        explicit_http_config:
          # By default Envoy would speak HTTP/1.1 to the node.
          http2_protocol_options:
            # With more than 1,024 requests in flight, Envoy would open a second connection. A client
            # takes an answer as proof that the node has accepted its earlier requests. That is true
            # only if they all use the same connection.
            max_concurrent_streams: 100000
            # By default Envoy closes this connection, which clients share, if more than 1,000
            # resets or 10,000 frames wait to be sent. A small request has two frames, and
            # maybe a reset.
            max_outbound_control_frames: 100000
            max_outbound_frames: 300000

layered_runtime:
  layers:
  - name: norikv
    static_layer:
      # Envoy also closes a connection if half of its requests are reset within about a second,
      # before their answer. That takes at least half as many resets as this number, by default
      # 500, so this value in effect turns the check off. Like the fields for resets above, that is
      # acceptable only because a client needs a certificate.
      overload.premature_reset_total_stream_count: 1000000000
