# etcd's users, roles and password hashes, which the etcd port and the converter share.
find_path(CRYPT_INCLUDE_DIR crypt.h REQUIRED)
find_library(CRYPT_LIBRARY crypt REQUIRED)
quorate_library(quorate_etcd_access bcrypt.cc permissions.cc policy.cc)
target_include_directories(quorate_etcd_access PUBLIC ${PROJECT_SOURCE_DIR}/client/include)
target_include_directories(quorate_etcd_access SYSTEM PRIVATE ${CRYPT_INCLUDE_DIR})
target_link_libraries(quorate_etcd_access PRIVATE quorate_base quorate_format quorate_tls ${CRYPT_LIBRARY})
