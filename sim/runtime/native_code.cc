#include "sim/runtime/native_code.h"

#include <dwarf.h>
#include <elfutils/libdwfl.h>
#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <memory>
#include <vector>

namespace holdfast::runtime {
namespace {

using Modules = std::unique_ptr<Dwfl, void (*)(Dwfl*)>;

// Returns the files that the process has mapped, or none if it has died.
Modules modules_of(pid_t pid) {
  // The default search for separate debug files may download them.
  static constexpr Dwfl_Callbacks kCallbacks{dwfl_linux_proc_find_elf, [](auto...) { return -1; },
                                             nullptr, nullptr};
  Modules modules(dwfl_begin(&kCallbacks), dwfl_end);
  if (!modules) throw std::bad_alloc();
  dwfl_linux_proc_report(modules.get(), pid);
  dwfl_report_end(modules.get(), nullptr, nullptr);
  return modules;
}

std::string path_of(Dwfl_Module* module) {
  return dwfl_module_info(module, nullptr, nullptr, nullptr, nullptr, nullptr, nullptr, nullptr);
}

std::vector<Dwfl_Module*> list_of(const Modules& modules) {
  std::vector<Dwfl_Module*> all;
  const auto add = [](Dwfl_Module* module, void**, const char*, Dwarf_Addr, void* list) -> int {
    static_cast<decltype(all)*>(list)->push_back(module);
    return DWARF_CB_OK;
  };
  dwfl_getmodules(modules.get(), add, &all, 0);
  return all;
}

// Returns an address within each call instruction on the thread's stack, innermost first.
std::vector<Word> unwind(const Modules& modules, pid_t tid) {
  const auto add = [](Dwfl_Frame* frame, void* list) -> int {
    constexpr std::size_t kMostFrames = 256;  // Only ends the walk of a corrupt stack.
    auto& found = *static_cast<std::vector<Word>*>(list);
    Dwarf_Addr behind = 0;
    bool is_interrupted = false;  // After a signal, the address is that of the instruction itself.
    if (found.size() == kMostFrames || !dwfl_frame_pc(frame, &behind, &is_interrupted)) {
      return DWARF_CB_ABORT;
    }
    found.push_back(is_interrupted && !found.empty() ? behind : behind - 1);
    return DWARF_CB_OK;
  };
  std::vector<Word> addresses;
  dwfl_getthread_frames(modules.get(), tid, add, &addresses);
  return addresses;
}

// Returns the functions that contain the address: the inlined ones, innermost first, and then the
// real one. dwarf_getscopes() would miss a lambda, whose entry is within that of another function.
std::vector<Dwarf_Die> functions_at(Dwarf_Die parent, Word address) {
  Dwarf_Die entry;
  for (int end = dwarf_child(&parent, &entry); end == 0; end = dwarf_siblingof(&entry, &entry)) {
    std::vector<Dwarf_Die> found = functions_at(entry, address);
    const int tag = dwarf_tag(&entry);
    const bool is_function = tag == DW_TAG_subprogram || tag == DW_TAG_inlined_subroutine;
    if (is_function && dwarf_haspc(&entry, address) > 0) found.push_back(entry);
    if (!found.empty()) return found;
  }
  return {};
}

Word number_in(Dwarf_Die& entry, unsigned name) {
  Dwarf_Attribute attribute;
  Dwarf_Word number = 0;
  dwarf_formudata(dwarf_attr(&entry, name, &attribute), &number);
  return number;
}

std::string text_or_empty(const char* text) { return text == nullptr ? "" : text; }

struct SourceFrame {
  std::string file;
  int line = 0;
  std::string function;
};

// Returns the frames at an address, innermost first. Without debug information, that is one frame
// with the module's path and the line 0.
std::vector<SourceFrame> frames_at(Dwfl_Module* module, Word address) {
  // dwfl_module_addrdie() needs an index that clang does not write.
  Dwarf_Addr bias = 0;
  Dwarf_Die* unit = dwfl_module_nextcu(module, nullptr, &bias);
  while (unit != nullptr && dwarf_haspc(unit, address - bias) <= 0) {
    unit = dwfl_module_nextcu(module, unit, &bias);
  }
  Dwarf_Line* const row = dwarf_getsrc_die(unit, address - bias);
  if (unit == nullptr || row == nullptr) return {{path_of(module), 0, ""}};

  Dwarf_Attribute attribute;
  const std::filesystem::path folder =
      text_or_empty(dwarf_formstring(dwarf_attr(unit, DW_AT_comp_dir, &attribute)));
  Dwarf_Files* files = nullptr;
  dwarf_getsrcfiles(unit, &files, nullptr);
  const char* file = dwarf_linesrc(row, nullptr, nullptr);
  int line = 0;
  dwarf_lineno(row, &line);

  std::vector<SourceFrame> frames;
  for (Dwarf_Die function : functions_at(*unit, address - bias)) {
    const std::string name = text_or_empty(dwarf_diename(&function));
    frames.push_back(
        {(folder / text_or_empty(file)).lexically_normal(), line, name.substr(0, name.find('<'))});
    file = dwarf_filesrc(files, number_in(function, DW_AT_call_file), nullptr, nullptr);
    line = static_cast<int>(number_in(function, DW_AT_call_line));
  }
  return frames;
}

bool is_standard_library(const std::string& file) {
  return std::ranges::any_of(
      std::array{"*/include*/c++/*", "*/include*/bits/*", "*/libc.so*", "*/lib*c++.so*"},
      [&](const char* pattern) { return fnmatch(pattern, file.c_str(), 0) == 0; });
}

nlohmann::json stack_of(const Modules& modules, pid_t tid, const std::string& call_symbol) {
  nlohmann::json stack{{"in_call", false}, {"frames", nlohmann::json::array()}};
  for (const Word address : unwind(modules, tid)) {
    Dwfl_Module* const module = dwfl_addrmodule(modules.get(), address);
    if (module == nullptr) continue;
    for (const auto& [file, line, function] : frames_at(module, address)) {
      if (is_standard_library(file)) continue;
      stack["frames"].push_back({{"file", file}, {"line", line}, {"function", function}});
    }
    if (text_or_empty(dwfl_module_addrname(module, address)) == call_symbol) {
      stack["in_call"] = true;
    }
  }
  return stack;
}

}  // namespace

void replace_random_device(const Thread& thread) {
  constexpr std::string_view kGetValue = "_ZNSt13random_device9_M_getvalEv";
  const std::string_view code = Tracee::kProcessor.random_code;
  if (code.empty()) return;

  std::error_code has_died;
  const std::string program = read_symlink(proc_folder(thread.tid) / "exe", has_died);
  const Modules modules = modules_of(thread.process.pid);
  for (Dwfl_Module* const module : list_of(modules)) {
    const std::string path = path_of(module);
    if (path != program && path.find("/libstdc++") == path.npos) continue;

    for (int index = dwfl_module_getsymtab(module) - 1; index > 0; --index) {
      GElf_Sym symbol{};
      GElf_Addr address = 0;
      const char* const name =
          dwfl_module_getsym_info(module, index, &symbol, &address, nullptr, nullptr, nullptr);
      const bool has_room = symbol.st_shndx != SHN_UNDEF && symbol.st_size >= code.size();
      if (has_room && name != nullptr && name == kGetValue) thread.write_code(address, code);
    }
  }
}

nlohmann::json native_stacks(const std::list<Thread>& threads, const std::string& call_symbol) {
  nlohmann::json stacks = nlohmann::json::array();
  std::map<pid_t, Modules> processes;
  for (const Thread& thread : threads) {
    const pid_t pid = thread.process.pid;
    if (!processes.contains(pid)) {
      processes.emplace(pid, modules_of(pid));
      dwfl_linux_proc_attach(processes.at(pid).get(), pid, /*assume_ptrace_stopped=*/true);
    }
    stacks.push_back(stack_of(processes.at(pid), thread.tid, call_symbol));
  }
  return stacks;
}

}  // namespace holdfast::runtime
