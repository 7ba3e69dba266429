# The program knows its own commands and flags.
# shellcheck source=/dev/null
source <(quorate completion bash)
