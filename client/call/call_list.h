// A list of calls that needs no allocation, and that any call leaves in constant time.
#pragma once

namespace quorate::internal {

struct Call;

// The list is a ring through its links. A link leaves the ring when it is destroyed.
class CallList {
 public:
  class Link {
   public:
    Link() = default;
    Link(const Link&) = delete;
    Link& operator=(const Link&) = delete;
    ~Link() { Unlink(); }

    void Unlink() {
      previous_->next_ = next_;
      next_->previous_ = previous_;
      previous_ = next_ = this;
    }

   private:
    friend class CallList;

    Call* call_ = nullptr;
    Link* previous_ = this;
    Link* next_ = this;
  };

  // Returns the oldest call, or null.
  Call* first() const { return end_.next_->call_; }

  // `link` belongs to `call`, and is in no list.
  void Append(Call& call, Link& link) {
    link.call_ = &call;
    link.previous_ = end_.previous_;
    link.next_ = &end_;
    end_.previous_->next_ = &link;
    end_.previous_ = &link;
  }

 private:
  Link end_;
};

}  // namespace quorate::internal
