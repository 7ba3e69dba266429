#include "src/flags/completion.h"

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "src/flags/help_layout.h"

namespace quorate {
namespace {

std::string Flags(const CLI::App& app) {
  std::string flags;
  for (const CLI::Option* option : OwnOptions(app)) {
    for (const std::string& name : option->get_lnames()) flags += " --" + name;
  }
  for (const CLI::App* group :
       app.get_subcommands([](const CLI::App* a) { return a->get_name().empty(); })) {
    flags += Flags(*group);
  }
  return flags;
}

std::vector<const CLI::App*> Commands(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App* part) { return !part->get_name().empty(); });
}

// The words of an option that was declared with OneOf(), whose type is "{a, b}". Empty otherwise.
std::string Choices(const CLI::Option& option) {
  std::string type = option.get_type_name();
  if (!type.starts_with('{') || type.find_first_of(";|") != std::string::npos) return {};
  std::erase(type, ',');
  return type.substr(1, type.find('}') - 1);
}

// One branch of the shell's `case "$command $previous"`.
std::string ValueCase(const std::string& name, const std::string& flag, const std::string& words) {
  return "    '" + name + " --" + flag + "') COMPREPLY=($(compgen -W '" + words +
         "' -- \"$current\")); return ;;\n";
}

// The branches for all flags with a fixed set of values.
std::string ValueCases(const std::string& name, const CLI::App& command) {
  std::string cases;
  for (const CLI::Option* option : OwnOptions(command)) {
    if (Choices(*option).empty()) continue;
    for (const std::string& flag : option->get_lnames()) {
      cases += ValueCase(name, flag, Choices(*option));
    }
  }
  for (const CLI::App* part : command.get_subcommands({})) cases += ValueCases(name, *part);
  return cases;
}

// What may follow a command: its flags, its fixed arguments, its own commands and theirs.
std::string WordsOf(const CLI::App& command) {
  std::string words = Flags(command);
  for (const CLI::Option* option : OwnOptions(command)) {
    if (option->get_lnames().empty() && !Choices(*option).empty()) words += " " + Choices(*option);
  }
  for (const CLI::App* own : Commands(command)) words += " " + own->get_name() + WordsOf(*own);
  return words;
}

}  // namespace

std::string BashCompletion(Syntax program) {
  const CLI::App& root = *program.app();
  std::string commands;
  std::string cases;
  std::string values;
  for (const CLI::App* command : Commands(root)) {
    commands += " " + command->get_name();
    values += ValueCases(command->get_name(), *command);
    cases += "    " + command->get_name() + ") words=\"" + WordsOf(*command) + "\" ;;\n";
  }
  return "_quorate() {\n"
         "  local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD-1]} word "
         "command= words=\n"
         "  COMPREPLY=()\n"
         "  case $previous in\n"
         "    --read) COMPREPLY=($(compgen -W 'strong strong-local eventual bounded: session: "
         "as-of:' -- "
         "\"$current\")); return ;;\n"
         "    "
         "--config|*-file|--tls-ca|--tls-authority|--tls-certificate|--tls-key|import|backup|txn)\n"
         "      [[ $current == -* ]] || { COMPREPLY=($(compgen -f -- \"$current\")); return; } ;;\n"
         "  esac\n"
         "  for word in \"${COMP_WORDS[@]:1:COMP_CWORD-1}\"; do\n"
         "    case \" " +
         commands.substr(1) +
         " \" in *\" $word \"*) command=$word; break ;; esac\n"
         "  done\n"
         "  case \"$command $previous\" in\n" +
         values +
         "  esac\n"
         "  case $command in\n" +
         cases + "    '') words='" + commands.substr(1) +
         "' ;;\n"
         "  esac\n"
         "  COMPREPLY=($(compgen -W \"$words" +
         Flags(root) +
         "\" -- \"$current\"))\n"
         "}\n"
         "complete -F _quorate quorate\n";
}

}  // namespace quorate
