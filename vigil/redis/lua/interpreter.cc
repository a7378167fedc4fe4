#include "vigil/redis/lua/interpreter.h"

#include <string_view>

#include "absl/strings/str_cat.h"
#include "vigil/redis/lua/conversions.h"
#include "vigil/redis/lua/sandbox/stack.h"

namespace vigil::redis::lua {
namespace {

// Pushes the function, or else the compiler's message and returns false.
bool PushFunction(lua_State* L, const Script& script) {
  lua_getfield(L, LUA_REGISTRYINDEX, script.sha.c_str());
  if (lua_isfunction(L, -1)) return true;
  lua_pop(L, 1);
  if (!Compile(L, script.body, "@user_script")) return false;
  lua_pushvalue(L, -1);
  lua_setfield(L, LUA_REGISTRYINDEX, script.sha.c_str());
  return true;
}

void PushWords(lua_State* L, Words words) {
  lua_createtable(L, static_cast<int>(words.size()), 0);
  for (int i = 0; const std::string_view word : words) {
    Budget::Of(L).Check(L);
    Push(L, word);
    lua_rawseti(L, -2, ++i);
  }
}

// The text of the error at index 1.
std::string MessageOfError(lua_State* L) {
  if (lua_istable(L, 1)) {
    const bool has_text = PushField(L, 1, "err", LUA_TSTRING) ||
                          PushField(L, 1, "err", LUA_TNUMBER);
    return has_text ? lua_tostring(L, -1) : "ERR unknown error";
  }
  if (lua_isboolean(L, 1)) {
    return lua_toboolean(L, 1) ? "ERR true" : "ERR false";
  }
  return absl::StrCat(
      "ERR ", lua_isstring(L, 1) ? lua_tostring(L, 1) : luaL_typename(L, 1));
}

// The message handler: returns the text of the reply, while the frames that
// tell the line still exist. Its upvalue is the script's name.
int DescribeError(lua_State* L) {
  std::string text = MessageOfError(L);
  if (text.ends_with("stack overflow")) Sandbox::Of(L).ReportViolation();
  lua_Debug frame{};
  // Few levels: after tail calls there may be billions.
  for (int level = 1; level <= 4 && lua_getstack(L, level, &frame); ++level) {
    lua_getinfo(L, "Sl", &frame);
    if (frame.currentline <= 0) continue;
    absl::StrAppend(&text, " script: ", lua_tostring(L, lua_upvalueindex(1)),
                    ", on ", frame.source, ":", frame.currentline, ".");
    break;
  }
  Push(L, text);
  return 1;
}

absl::Status OverrunError(Overrun overrun, const Script& script,
                          const Limits& limits) {
  std::string what;
  switch (overrun) {
    case Overrun::kKilled:
      what = "killed by user with SCRIPT KILL...";
      break;
    case Overrun::kTime:
      what = absl::StrCat("exceeded its time limit of ",
                          absl::ToInt64Milliseconds(limits.time),
                          " ms (lua-time-limit).");
      break;
    case Overrun::kNone:  // malloc has failed
    case Overrun::kMemory:
      what = absl::StrCat("exceeded its memory limit of ", limits.memory_bytes,
                          " bytes.");
      break;
  }
  return absl::AbortedError(absl::StrCat(
      "ERR Script ", what, " Nothing was written. script: ", script.sha));
}

}  // namespace

absl::Status Interpreter::Load(const Script& script, const Limits& limits) {
  return WithFunction(script, limits, [](lua_State*) {});
}

Interpreter::Writes Interpreter::Run(const Script& script, Words keys,
                                     Words arguments, const Limits& limits,
                                     Host& host, Reply& reply) {
  context_ = {.host = &host};
  const size_t begin = reply.size();
  Writes writes = Writes::kKeep;
  const absl::Status status = WithFunction(script, limits, [&](lua_State* L) {
    PushWords(L, keys);
    sandbox_->SetGlobal("KEYS");
    PushWords(L, arguments);
    sandbox_->SetGlobal("ARGV");
    Push(L, script.sha);
    lua_pushcclosure(L, DescribeError, 1);
    lua_insert(L, 1);
    const int result = lua_pcall(L, 0, 1, 1);
    if (result == 0) return WriteValue(L, context_.protocol, reply);
    if (result != LUA_ERRRUN || sandbox_->violated()) writes = Writes::kUndo;
    reply.Error(result == LUA_ERRRUN ? ErrorText(ToString(L, -1))
                                     : "ERR error in error handling");
  });
  if (status.ok()) return writes;
  reply.Truncate(begin);
  reply.Error(std::string(status.message()));
  return absl::IsAborted(status) ? Writes::kUndo : Writes::kKeep;
}

absl::Status Interpreter::WithFunction(
    const Script& script, const Limits& limits,
    const std::function<void(lua_State*)>& body) {
  if (sandbox_ == nullptr) {
    sandbox_ = Sandbox::Create(
        kill_switch_, [this](lua_State* L) { OpenRedis(L, context_); });
  }
  if (sandbox_ == nullptr) return OverrunError(Overrun::kNone, script, limits);
  lua_State* L = sandbox_->state();
  absl::Status status;
  sandbox_->Begin(limits, static_cast<uint32_t>(seeds_()));
  kill_switch_.Arm();
  const bool completed = Protected(L, [&] {
    if (PushFunction(L, script)) return body(L);
    status = absl::InvalidArgumentError(absl::StrCat(
        "ERR Error compiling script (new function): ", lua_tostring(L, -1)));
  });
  kill_switch_.Disarm();
  if (!completed || sandbox_->overrun() != Overrun::kNone) {
    status = OverrunError(sandbox_->overrun(), script, limits);
    sandbox_->Retire();
  }
  if (!sandbox_->reusable()) sandbox_.reset();
  return status;
}

}  // namespace vigil::redis::lua
