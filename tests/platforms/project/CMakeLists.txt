# A project around the README's program, for ../projects.py. It finds its own dependencies before it adds Quorate.
cmake_minimum_required(VERSION 4.4)
project(service LANGUAGES CXX)

if(OWN_LIBRARIES)
  find_package(Boost CONFIG REQUIRED)
  find_package(Protobuf CONFIG REQUIRED)
  message(STATUS "The project uses Boost ${Boost_VERSION} and Protobuf ${Protobuf_VERSION}")
endif()
if(GRPC)
  find_package(gRPC CONFIG REQUIRED)
  message(STATUS "The project uses gRPC ${gRPC_VERSION} and Protobuf ${Protobuf_VERSION}")
endif()

if(REPOSITORY)
  include(FetchContent)
  FetchContent_Declare(quorate GIT_REPOSITORY ${REPOSITORY} GIT_TAG ${COMMIT})
  FetchContent_MakeAvailable(quorate)
else()
  find_package(quorate REQUIRED)
endif()

add_executable(readme ${PROGRAM})
target_link_libraries(readme PRIVATE quorate::client)

if(GRPC)
  add_custom_command(
    OUTPUT echo.pb.cc echo.grpc.pb.cc
    COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR} --cpp_out=. --grpc_out=.
            --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> echo.proto
    DEPENDS echo.proto
    VERBATIM)
  configure_file(beside_grpc.cc.in beside_grpc.cc COPYONLY)  # The suffix keeps it from clang-tidy, which has no gRPC.
  target_sources(readme PRIVATE beside_grpc.cc echo.pb.cc echo.grpc.pb.cc)
  target_link_libraries(readme PRIVATE gRPC::grpc++)
  target_link_options(readme PRIVATE LINKER:--wrap=main)
endif()
