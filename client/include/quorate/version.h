// The version of this library. The build takes the project's version from here.
#pragma once

#define QUORATE_VERSION_MAJOR 0
#define QUORATE_VERSION_MINOR 18
#define QUORATE_VERSION_PATCH 1

// For comparisons: 1002003 is 1.2.3.
#define QUORATE_VERSION_NUMBER \
  (QUORATE_VERSION_MAJOR * 1000000 + QUORATE_VERSION_MINOR * 1000 + QUORATE_VERSION_PATCH)

// "1.2.3"
#define QUORATE_VERSION_STRING \
  QUORATE_VERSION_JOIN(QUORATE_VERSION_MAJOR, QUORATE_VERSION_MINOR, QUORATE_VERSION_PATCH)
#ifndef QUORATE_VERSION  // the build defines it for Quorate's own programs
#define QUORATE_VERSION QUORATE_VERSION_STRING
#endif
#define QUORATE_VERSION_JOIN(major, minor, patch) \
  QUORATE_VERSION_TEXT(major) "." QUORATE_VERSION_TEXT(minor) "." QUORATE_VERSION_TEXT(patch)
#define QUORATE_VERSION_TEXT(number) #number
