# A third-party project with old policies, C++17 as its default and strict warnings. WAY selects how it gets the client library.
cmake_minimum_required(VERSION 3.25)
project(hello LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
add_compile_options(-Wall -Wextra -Wconversion -Werror)

if(WAY STREQUAL package)
  find_package(quorate 0.1 REQUIRED)
elseif(WAY STREQUAL git)
  include(FetchContent)
  FetchContent_Declare(quorate GIT_REPOSITORY ${REPOSITORY} GIT_TAG ${COMMIT})
  FetchContent_MakeAvailable(quorate)
else()
  add_subdirectory(${FOLDER} third_party/store)
endif()

# The client library is linked into a shared library, as in a Python module.
add_library(ask SHARED ask.cc)
target_link_libraries(ask PRIVATE quorate::client)
add_executable(hello hello.cc)
target_link_libraries(hello PRIVATE ask)

add_executable(fixture EXCLUDE_FROM_ALL fixture.cc)
target_link_libraries(fixture PRIVATE quorate::testing)
