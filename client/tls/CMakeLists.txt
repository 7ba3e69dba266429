# Plaintext and TLS connections, and certificate handling. Linked by the client library, the server and the tools.
add_library(quorate_tls STATIC alpn.cc certificate.cc certificate_expiry.cc certificate_file.cc credentials.cc
                               credentials_cache.cc etcd_certificates.cc failure_reasons.cc openssl_use.cc revocation.cc
                               revocation_watch.cc password.cc pipe.cc pipe_listener.cc signature.cc socket_bio.cc stream.cc
                               unusable_text.cc verification.cc)
target_compile_features(quorate_tls PUBLIC cxx_std_23)
target_link_libraries(quorate_tls PUBLIC ${QUORATE_BOOST} ${QUORATE_OPENSSL} Threads::Threads)
