#include "vigil/redis/lua/interpreter.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "vigil/redis/lua/conversions.h"
#include "vigil/redis/lua/sandbox/stack.h"

namespace vigil::redis::lua {
namespace {

absl::Status PushScript(lua_State* L, const Script& script) {
  lua_getfield(L, LUA_REGISTRYINDEX, script.sha.c_str());
  if (lua_isfunction(L, -1)) return absl::OkStatus();
  lua_pop(L, 1);
  if (!Compile(L, script.body, "@user_script")) {
    return absl::InvalidArgumentError(
        absl::StrCat("ERR Error compiling script (new function): ", lua_tostring(L, -1)));
  }
  lua_pushvalue(L, -1);
  lua_setfield(L, LUA_REGISTRYINDEX, script.sha.c_str());
  return absl::OkStatus();
}

void PushWords(lua_State* L, Words words) {
  lua_createtable(L, static_cast<int>(words.size()), 0);
  for (int i = 0; const std::string_view word : words) {
    Budget::Of(L).Check(L);
    Push(L, word);
    lua_rawseti(L, -2, ++i);
  }
}

// Returns the text of the error value at stack index 1.
std::string MessageOfError(lua_State* L) {
  if (lua_istable(L, 1)) {
    const bool has_text =
        PushField(L, 1, "err", LUA_TSTRING) || PushField(L, 1, "err", LUA_TNUMBER);
    return has_text ? lua_tostring(L, -1) : "ERR unknown error";
  }
  if (lua_isboolean(L, 1)) {
    return lua_toboolean(L, 1) ? "ERR true" : "ERR false";
  }
  return absl::StrCat("ERR ", lua_isstring(L, 1) ? lua_tostring(L, 1) : luaL_typename(L, 1));
}

// Pushes the table of the library's callbacks, loading the library if necessary.
// REQUIRES: the stack is empty.
absl::Status PushLibrary(lua_State* L, const Library& library, std::vector<Function>& registered) {
  lua_getfield(L, LUA_REGISTRYINDEX, library.id.c_str());
  if (lua_istable(L, -1)) return absl::OkStatus();
  lua_pop(L, 1);
  std::string_view body = library.source;
  body.remove_prefix(std::min(body.find('\n'), body.size()));
  if (!Compile(L, body, "@user_function")) {
    return absl::InvalidArgumentError(
        absl::StrCat("ERR Error compiling function: ", lua_tostring(L, -1)));
  }
  if (!RunLibrary(L, registered)) {
    return absl::InvalidArgumentError("ERR Error registering functions: " + MessageOfError(L));
  }
  if (registered.empty()) return absl::InvalidArgumentError("ERR No functions registered");
  lua_pushvalue(L, -1);
  lua_setfield(L, LUA_REGISTRYINDEX, library.id.c_str());
  return absl::OkStatus();
}

// The message handler for lua_pcall. It builds the error reply while the stack frames, which
// provide the line number, still exist. Its upvalue is the script's name.
int DescribeError(lua_State* L) {
  std::string text = MessageOfError(L);
  if (text.ends_with("stack overflow")) Sandbox::Of(L).ReportViolation();
  lua_Debug frame{};
  // Append the source line of the innermost Lua frame. Search only a few stack levels, because tail
  // calls can create billions of them.
  for (int level = 1; level <= 4 && lua_getstack(L, level, &frame); ++level) {
    lua_getinfo(L, "Sl", &frame);
    if (frame.currentline <= 0) continue;
    absl::StrAppend(&text, " script: ", lua_tostring(L, lua_upvalueindex(1)), ", on ", frame.source,
                    ":", frame.currentline, ".");
    break;
  }
  Push(L, text);
  return 1;
}

absl::Status OverrunError(Overrun overrun, const std::string& name, const Limits& limits) {
  std::string what;
  switch (overrun) {
    case Overrun::kKilled:
      what = "killed by user with SCRIPT KILL...";
      break;
    case Overrun::kTime:
      what = absl::StrCat("exceeded its time limit of ", absl::ToInt64Milliseconds(limits.time),
                          " ms (lua-time-limit).");
      break;
    case Overrun::kNone:  // No limit was exceeded, so malloc itself has failed.
    case Overrun::kMemory:
      what = absl::StrCat("exceeded its memory limit of ", limits.memory_bytes, " bytes.");
      break;
  }
  return absl::AbortedError(
      absl::StrCat("ERR Script ", what, " Nothing was written. script: ", name));
}

}  // namespace

absl::Status Interpreter::Load(const Script& script, const Limits& limits) {
  return InSandbox(script.sha, limits, [&](lua_State* L) { return PushScript(L, script); });
}

Interpreter::Writes Interpreter::Run(const Script& script, Words keys, Words arguments,
                                     const Limits& limits, Host& host, Reply& reply) {
  return Call(script.sha, limits, host, reply, [&](lua_State* L) {
    PushWords(L, keys);
    sandbox_->SetGlobal("KEYS");
    PushWords(L, arguments);
    sandbox_->SetGlobal("ARGV");
    return PushScript(L, script);
  });
}

absl::Status Interpreter::Load(const std::string& name, Library& library, const Limits& limits,
                               Host& host) {
  context_ = {.host = &host};
  std::vector<Function> registered;
  const absl::Status status =
      InSandbox(name, limits, [&](lua_State* L) { return PushLibrary(L, library, registered); });
  if (status.ok()) library.functions = std::move(registered);
  return status;
}

Interpreter::Writes Interpreter::Run(const Library& library, const std::string& function,
                                     Words keys, Words arguments, const Limits& limits, Host& host,
                                     Reply& reply) {
  return Call(function, limits, host, reply, [&](lua_State* L) {
    std::vector<Function> known;
    if (absl::Status s = PushLibrary(L, library, known); !s.ok()) return s;
    lua_getfield(L, 1, function.c_str());
    lua_replace(L, 1);
    PushWords(L, keys);
    PushWords(L, arguments);
    return absl::OkStatus();
  });
}

Interpreter::Writes Interpreter::Call(const std::string& name, const Limits& limits, Host& host,
                                      Reply& reply, Body push) {
  context_ = {.host = &host};
  const size_t begin = reply.size();
  Writes writes = Writes::kKeep;
  const absl::Status status = InSandbox(name, limits, [&](lua_State* L) {
    if (absl::Status s = push(L); !s.ok()) return s;
    Push(L, name);
    lua_pushcclosure(L, DescribeError, 1);
    lua_insert(L, 1);
    const int result = lua_pcall(L, lua_gettop(L) - 2, 1, 1);
    if (result == 0) {
      WriteValue(L, context_.protocol, reply);
      return absl::OkStatus();
    }
    if (result != LUA_ERRRUN || sandbox_->violated()) writes = Writes::kUndo;
    reply.Error(result == LUA_ERRRUN ? ErrorText(ToString(L, -1)) : "ERR error in error handling");
    return absl::OkStatus();
  });
  if (status.ok()) return writes;
  reply.Truncate(begin);
  reply.Error(std::string(status.message()));
  return absl::IsAborted(status) ? Writes::kUndo : Writes::kKeep;
}

absl::Status Interpreter::InSandbox(const std::string& name, const Limits& limits, Body body) {
  if (sandbox_ == nullptr) {
    sandbox_ = Sandbox::Create(kill_switch_, [this](lua_State* L) { OpenRedis(L, context_); });
  }
  if (sandbox_ == nullptr) return OverrunError(Overrun::kNone, name, limits);
  lua_State* L = sandbox_->state();
  absl::Status status;
  sandbox_->Begin(limits, static_cast<uint32_t>(seeds_()));
  kill_switch_.Arm();
  const bool completed = Protected(L, [&] { status = body(L); });
  kill_switch_.Disarm();
  if (!completed || sandbox_->overrun() != Overrun::kNone) {
    status = OverrunError(sandbox_->overrun(), name, limits);
    sandbox_->Retire();
  }
  if (!sandbox_->reusable()) sandbox_.reset();
  return status;
}

}  // namespace vigil::redis::lua
