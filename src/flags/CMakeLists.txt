# Reads a program's options from flags, environment variables and configuration files.
quorate_library(quorate_flags
  arguments.cc completion.cc configuration.cc empty_values.cc environment.cc help_layout.cc kept_input.cc
  program.cc syntax.cc text_file.cc usage_errors.cc)
target_link_libraries(quorate_flags PUBLIC quorate_base Boost::headers PRIVATE CLI11::CLI11)
# CLI11 is slow to compile, and options are parsed only once.
quorate_optimize(g quorate_flags)
