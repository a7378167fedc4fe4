// AnyAge: exempts the calling thread's reads of one store from Options::max_staleness, for as long
// as the object lives. Its users have a rule of their own for the age of the data: Node::Read, the
// Redis port, and exports. This header is not installed, but a shared libvigil exports what it
// declares.
//
// Thread-safety: an object belongs to the thread that created it. Objects may be nested.
#ifndef VIGIL_INTERNAL_ANY_AGE_H_
#define VIGIL_INTERNAL_ANY_AGE_H_

#pragma GCC visibility push(default)
namespace vigil {

class Store;

class AnyAge {
 public:
  // Exempts nothing if `store` is null.
  explicit AnyAge(const Store* store);
  ~AnyAge();
  AnyAge(const AnyAge&) = delete;
  AnyAge& operator=(const AnyAge&) = delete;

  // Returns true if the calling thread's reads of `store` are exempt.
  static bool Covers(const Store* store);

 private:
  const Store* const store_;
  const AnyAge* const outer_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_ANY_AGE_H_
