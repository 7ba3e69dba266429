#include "tools/common/node_documents.h"

#include <algorithm>
#include <boost/asio/use_future.hpp>
#include <chrono>
#include <future>
#include <utility>

namespace quorate::tools {
namespace {

void ParseNodeDocument(Result<std::string> document, NodeDocument& node) {
  if (!document) {
    node.error = document.error().detail;
    return;
  }
  node.document = Json::parse(*document, nullptr, /*allow_exceptions=*/false);
  if (node.document.is_discarded()) {
    node.document = nullptr;
    node.error = "the response is not valid JSON";
  }
}

}  // namespace

std::vector<NodeDocument> FetchNodeDocuments(Client& client, const std::vector<NodeReport>& reports,
                                             const std::string& document) {
  std::vector<std::future<Result<std::string>>> documents;
  documents.reserve(reports.size());
  for (const NodeReport& report : reports) {
    documents.push_back(
        client.AsyncReadDiagnostics(report.address, document, boost::asio::use_future));
  }
  std::vector<NodeDocument> nodes;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    nodes.push_back({.report = reports[i], .document = nullptr, .error = {}});
    ParseNodeDocument(documents[i].get(), nodes.back());
  }
  return nodes;
}

}  // namespace quorate::tools
