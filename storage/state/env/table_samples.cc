#include "storage/state/env/table_samples.h"

#include <rocksdb/table_properties.h>

#include <utility>

#include "base/crc32c.h"
#include "base/little_endian.h"

namespace quorate::storage {
namespace {

constexpr std::size_t kMaxSamples = 64;
constexpr std::size_t kMaxSampledKeyBytes = 64 << 10;
constexpr std::size_t kFingerprintBytes = 64;
// weight u64 | value_bytes u32 | fingerprint u32 | key size u32 | tombstone u8, then the key.
constexpr std::size_t kHeaderBytes = 21;

class SampleCollector final : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return "quorate.Samples"; }

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber /*sequence*/,
                             std::uint64_t /*file_size*/) override {
    sampler_.Add(key.ToStringView(),
                 type == rocksdb::kEntryPut ? std::optional(value.ToStringView()) : std::nullopt);
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    properties->emplace(kSamplesProperty, EncodeSamples(sampler_.samples()));
    return rocksdb::Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  Sampler sampler_;
};

class SampleCollectorFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return "quorate.Samples"; }

  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return new SampleCollector();  // RocksDB owns it
  }
};

}  // namespace

std::uint32_t Fingerprint(std::string_view value) {
  return Crc32c(value.substr(0, kFingerprintBytes), static_cast<std::uint32_t>(value.size()));
}

void Sampler::Add(std::string_view key, std::optional<std::string_view> value) {
  if (samples_.empty() || samples_.back().weight >= run_weight_) StartRun();
  Sample& sample = samples_.back();
  const std::string_view bytes = value.value_or("");
  const std::uint64_t weight = EntryWeight(key.size() + bytes.size());
  sample.weight += weight;
  if (!Picks(weight, sample.weight)) return;
  sample.key = key;
  sample.value_bytes = static_cast<std::uint32_t>(bytes.size());
  sample.fingerprint = Fingerprint(bytes);
  sample.state = value ? Sample::State::kLive : Sample::State::kDeleted;
}

// The table's size is not known in advance: at a limit, neighbouring runs are merged.
void Sampler::StartRun() {
  std::size_t key_bytes = 0;
  for (const Sample& sample : samples_) key_bytes += sample.key.size();
  if (samples_.size() >= kMaxSamples || key_bytes >= kMaxSampledKeyBytes) MergePairs();
  samples_.emplace_back();
}

void Sampler::MergePairs() {
  std::vector<Sample> merged;
  for (std::size_t i = 0; i < samples_.size(); i += 2) {
    const std::uint64_t second = i + 1 < samples_.size() ? samples_[i + 1].weight : 0;
    const std::uint64_t both = samples_[i].weight + second;
    merged.push_back(std::move(samples_[Picks(second, both) ? i + 1 : i]));
    merged.back().weight = both;
  }
  samples_ = std::move(merged);
  run_weight_ *= 2;
}

std::vector<Sample> Sampler::Thin(std::vector<Sample> samples, std::size_t count) {
  Sampler sampler;
  sampler.samples_ = std::move(samples);
  while (sampler.samples_.size() > count) sampler.MergePairs();
  return std::move(sampler.samples_);
}

// True with the probability weight / total.
bool Sampler::Picks(std::uint64_t weight, std::uint64_t total) {
  constexpr auto kRange = static_cast<double>(std::minstd_rand::modulus);
  return static_cast<double>(random_()) * static_cast<double>(total) <
         static_cast<double>(weight) * kRange;
}

std::string EncodeSamples(const std::vector<Sample>& samples) {
  std::string out;
  for (const Sample& sample : samples) {
    AppendInt(out, sample.weight);
    AppendInt(out, sample.value_bytes);
    AppendInt(out, sample.fingerprint);
    AppendInt(out, static_cast<std::uint32_t>(sample.key.size()));
    AppendInt<std::uint8_t>(out, sample.state == Sample::State::kDeleted ? 1 : 0);
    out += sample.key;
  }
  return out;
}

std::optional<std::vector<Sample>> DecodeSamples(std::string_view encoded) {
  std::vector<Sample> samples;
  while (!encoded.empty()) {
    if (encoded.size() < kHeaderBytes) return std::nullopt;
    const auto key_bytes = LoadInt<std::uint32_t>(encoded, 16);
    if (encoded.size() - kHeaderBytes < key_bytes) return std::nullopt;
    samples.push_back({.key = std::string(encoded.substr(kHeaderBytes, key_bytes)),
                       .weight = LoadInt<std::uint64_t>(encoded),
                       .value_bytes = LoadInt<std::uint32_t>(encoded, 8),
                       .fingerprint = LoadInt<std::uint32_t>(encoded, 12),
                       .state = encoded[20] != 0 ? Sample::State::kDeleted : Sample::State::kLive});
    encoded.remove_prefix(kHeaderBytes + key_bytes);
  }
  return samples;
}

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewSampleCollectorFactory() {
  return std::make_shared<SampleCollectorFactory>();
}

}  // namespace quorate::storage
