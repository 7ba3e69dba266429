// completion: what a shell needs to complete the command line, made from the command line's own
// description.
#include "src/flags/completion.h"

#include <iostream>
#include <memory>
#include <string>

#include "tools/common/command.h"

namespace quorate::tools {

Command AddCompletion(Syntax root) {
  auto shell = std::make_shared<std::string>();
  Syntax completion = root.Subcommand("completion", "Print a shell completion script");
  completion.Option("shell", *shell, "Shell to generate the script for")
      .Required()
      .NotInConfig()
      .OneOf({"bash", "zsh"});
  completion.Footer(
      "To enable completion in the current shell, run: source <(quorate completion bash)\n"
      "Examples:\n"
      "  quorate completion bash >> ~/.bashrc\n"
      "  quorate completion zsh >> ~/.zshrc");
  return {.syntax = completion, .run = [shell, root](const Settings&, Interrupt&) {
            if (*shell == "zsh") std::cout << "autoload -Uz bashcompinit && bashcompinit\n";
            std::cout << BashCompletion(root);
            return kExitOk;
          }};
}

}  // namespace quorate::tools
