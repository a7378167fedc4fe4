#include "tests/support/collections/call_maker.h"

#include <cstdlib>
#include <iterator>

#include "tests/support/collections/plain_value.h"

namespace vigil::engine {
namespace {

// Hash, list, set, sorted set, stream, places, bitmap, HyperLogLog.
constexpr std::string_view kKeyKinds = "hlszxpby";

struct CallForm {
  std::string_view rule;
  std::string_view keys;  // of kKeyKinds; *: any
  // Letters as in AddArgument; [a list]; (an optional). Brackets do not nest.
  std::string_view arguments;
  uint64_t weight = 1;
};
constexpr uint64_t kWeightMax = 12;

constexpr CallForm kCallForms[] = {
    {"hash.set", "h", "(rr00)[nv]", 8},
    {"hash.set", "h", "1r01t0[nv]", 3},
    {"hash.remove", "h", "[n]", 3},
    {"hash.pop", "h", "[n]"},
    {"hash.increment", "h", "ni"},
    {"hash.increment_float", "h", "ns"},
    {"hash.increment_decimal", "h", "nv"},
    {"hash.expire", "h", "01t0[n]", 3},
    {"hash.expire", "h", "x(t)(t)[n]"},
    {"hash.delete_expired", "h", ""},
    {"hash.get", "h", "n"},
    {"hash.size", "h", ""},

    {"list.push", "l", "br[v]", 12},
    {"list.pop", "l", "bc", 2},
    {"list.pop", "ll", "bc"},
    {"list.move", "ll", "bb", 2},
    {"list.insert", "l", "bvv", 2},
    {"list.set", "l", "iv"},
    {"list.remove", "l", "vbc"},
    {"list.trim", "l", "ci"},
    {"list.range", "l", "ii"},

    {"set.add", "s", "[n]", 12},
    {"set.remove", "s", "[n]", 3},
    {"set.move", "ss", "n"},
    {"set.pop", "s", "c", 2},
    {"set.store_intersection", "*ss", ""},
    {"set.store_union", "sss", ""},
    {"set.store_difference", "sss", ""},
    {"set.contains", "s", "n"},

    {"zset.add", "z", "000[ns]", 10},
    {"zset.add", "z", "eer[ns]", 2},
    {"zset.increment", "z", "sn"},
    {"zset.remove", "z", "[n]", 3},
    {"zset.remove_range", "z", "bb(s)b(s)0000cim"},
    {"zset.pop", "z", "bc", 2},
    {"zset.store_range", "zz", "b0000b(n)000mm"},
    {"zset.store_combined", "zzs", "e0e"},
    {"zset.score", "z", "n"},
    {"zset.rank", "z", "nb"},
    {"geo.add", "p", "r[nss]", 2},
    {"geo.store_search", "pp", "bk1ss01k0emb"},

    // Ids are 1-0, 1-1 and so on, which other calls can guess.
    {"stream.add", "x", "111010[gv]", 12},
    {"stream.add", "x", "b1101(m1cbm)[gv]"},
    {"stream.add", "*", "1a00[gv]"},
    {"stream.trim", "x", "c00bc"},
    {"stream.remove", "x", "[1c]"},
    {"stream.set_last_id", "x", "1i(o)(1c)"},
    {"stream.range", "x", "00mmcb"},
    {"group.create", "x", "g(00)(c)", 4},
    {"group.seek", "x", "g(1c)(c)"},
    {"group.destroy", "x", "g"},
    {"group.add_consumer", "x", "gg"},
    {"group.restore_consumer", "x", "ggc(c)[1ccc]"},
    {"group.remove_consumer", "x", "gg"},
    {"group.read", "x", "ggbc1", 4},
    {"group.read", "xx", "ggbcb"},
    {"group.read_pending", "x", "gg00c"},
    {"group.acknowledge", "x", "g[1c]"},
    {"group.claim", "x", "ggibi(c)b1c[1c]"},
    {"group.claim_idle", "x", "ggib00c"},

    {"key.copy", "hh", "bb"},
    {"key.delete_many", "***", ""},
    {"key.persist", "*", ""},
    {"key.copy", "**", "bb"},
    {"sort.store", "*l", "00cmb1"},
    {"sort.store_joined", "sl", "(w)[w]0cb1"},
    {"string.get_and_delete", "b", ""},
    {"string.get_and_expire", "b", "(t)0"},
    {"string.increment_decimal", "b", "v"},
    {"bitmap.set", "b", "ob"},
    {"bitmap.and", "bbb", ""},
    {"bitmap.or", "bbb", ""},
    {"bitmap.xor", "bbb", ""},
    {"bitmap.not", "*b", ""},
    {"bitmap.update_fields", "b", "[eccbie]"},
    {"hyperloglog.add", "y", "[n]"},
    {"hyperloglog.merge", "yy", ""},

    // The recipes' keys meet no other calls. Tokens, callers and grants are 0 or 1.
    {"queue.push", "Q", "ni", 3},
    {"queue.push", "Q", "nit"},
    {"queue.push", "Q", "g0t"},
    {"queue.pop", "Q", "bte", 4},
    {"queue.done", "Q", "0b"},
    {"queue.retry", "Q", "0bvt", 2},
    {"queue.give_back", "Q", "0b"},
    {"queue.extend", "Q", "0bt"},
    {"queue.cancel", "Q", "n"},
    {"queue.redrive", "Q", "bc0"},
    {"queue.dead_letters", "Q", "ce"},
    {"queue.status", "Q", ""},
    {"lock.acquire", "LO", "ctbbbv"},
    {"lock.renew", "LO", "b"},
    {"lock.release", "LO", "cb"},
    {"lock.reap", "LO", "b"},
    {"lock.status", "LO", ""},
    {"rate.take", "R", "ect"},
    {"rate.take", "RH", "ect"},
};

}  // namespace

std::vector<KeyName> MadeCall::keys() const {
  std::vector<KeyName> keys = {{key, {database}}};
  if (kind == Mutation::Kind::kRename) keys.push_back({value, {database}});
  if (kind != Mutation::Kind::kRule) return keys;
  TupleReader in(value);
  for (in.String(); in.More();) keys.push_back({in.String(), {in.Read<int>()}});
  return keys;
}

std::string_view MadeCall::arguments() const {
  TupleReader in(value);
  for (in.String(); in.More();) in.String(), in.Integer();
  return in.rest();
}

bool MadeCall::has(Rule::Flags flags) const {
  const Rule* const found = FindRule(internal::RuleId::Of(rule()));
  return found != nullptr && found->has(flags);
}

std::string MadeCall::Text() const {
  return absl::StrCat("kind ", static_cast<int>(kind), " of ", TextOf({database, key}), ": ",
                      absl::CHexEscape(value.substr(0, 60)));
}

MadeCall CallMaker::Next(WallTime now) {
  using Kind = Mutation::Kind;
  if (!OneIn(12)) return NextRule();
  constexpr Kind kKinds[] = {Kind::kRename, Kind::kRename, Kind::kExpire,
                             Kind::kExpire, Kind::kSet,    Kind::kDelete};
  MadeCall call{kKinds[random_.Uniform(std::size(kKinds))], Database(), Key('*')};
  if (call.kind == Kind::kRename) call.value = Key(call.key[0]);
  // A string that stayed would keep its key from all calls.
  call.uses_clock = call.kind == Kind::kExpire || call.kind == Kind::kSet;
  if (call.uses_clock) call.expires_at = {now.ms + Between(-100, 1000)};
  return call;
}

MadeCall CallMaker::NextRule() {
  const CallForm* form = nullptr;
  do {
    form = &kCallForms[random_.Uniform(std::size(kCallForms))];
  } while (random_.Uniform(kWeightMax) >= form->weight ||
           (favourite_ != 0 && form->keys[0] != favourite_ && !OneIn(6)));
  MadeCall call{.database = Database(),
                .key = Key(form->keys[0]),
                .uses_clock = form->arguments.find_first_of("at") != std::string_view::npos};
  TupleWriter out(call.value);
  out.Add(form->rule);
  for (const char kind : form->keys.substr(1)) {
    out.Item(Key(kind));
    out.Add(Database());
  }
  out.End();
  Expand(form->arguments, out);
  return call;
}

void CallMaker::FavourAType() {
  constexpr uint64_t kTypes = 5;
  favourite_ = kKeyKinds[random_.Uniform(kTypes)];
}

std::string CallMaker::Key(char kind) {
  if (kind >= 'A' && kind <= 'Z') return {kind, '0'};
  if (kind == '*' && favourite_ != 0 && OneIn(2)) kind = favourite_;
  if (kind == '*' || OneIn(50)) kind = kKeyKinds[random_.Uniform(kKeyKinds.size())];
  return {kind, OneIn(3) ? '1' : '0'};
}

void CallMaker::Expand(std::string_view form, Writer& out) {
  for (size_t i = 0; i < form.size(); ++i) {
    if (form[i] != '[' && form[i] != '(') {
      AddArgument(form[i], out);
      continue;
    }
    const bool is_list = form[i] == '[';
    const size_t end = form.find_first_of("])", i);
    const int64_t items = is_list ? Between(1, OneIn(4) ? 20 : 3) : Between(0, 1);
    for (int64_t n = 0; n < items; ++n) {
      out.Item();
      Expand(form.substr(i + 1, end - i - 1), out);
    }
    if (is_list || items == 0) out.End();
    i = end;
  }
}

void CallMaker::AddArgument(char letter, Writer& out) {
  switch (letter) {
    case '0':
    case 'a':  // no id, so the clock gives one
      return out.Add(0);
    case '1':
      return out.Add(1);
    case 'b':
      return out.Add(OneIn(2));
    case 'c':  // a count
      return out.Add(Between(0, 8));
    case 'e':  // an enum
      return out.Add(Between(0, 2));
    case 'g':  // a group, a consumer, or a field of an entry
      return out.Add(std::to_string(Between(0, 1)));
    case 'i':  // an index
      return out.Add(Between(-12, 12));
    case 'k':
      return out.Add(1000.0);
    case 'm':  // the last index, or no limit
      return out.Add(-1);
    case 'n': {  // a name; one is longer than a page
      const uint64_t n = random_.Uniform(50);
      return out.Add(std::string(n == 49 ? 70 : n % 12, 'n') + std::to_string(n));
    }
    case 'o':  // an offset
      return out.Add(Between(0, 500));
    case 'r':  // rarely true
      return out.Add(OneIn(8));
    case 's':  // a score, or degrees
      return out.Add(static_cast<double>(Between(-20, 20)) / 2);
    case 't':  // a time to live
      return out.Add(Between(1, 1000));
    case 'v': {  // a value; a quarter get a page of their own
      const uint64_t n = random_.Uniform(22);
      return out.Add(std::string(n, static_cast<char>('1' + n % 9)));
    }
    case 'w':  // a pattern of SORT
      return out.Add(std::string_view(OneIn(2) ? "b*" : "h*->0"));
    case 'x':  // an ExpireIf
      return out.Add(Between(0, 4));
    default:
      std::abort();
  }
}

}  // namespace vigil::engine
