// Constructs the request handlers and the machinery that they share.
#pragma once

#include "src/server/auth/authenticator.h"
#include "src/server/auth/authorizer.h"
#include "src/server/auth/catch_up.h"
#include "src/server/net/loop.h"
#include "src/server/reads/kept_views.h"
#include "src/server/reads/read_executor.h"
#include "src/server/rpc/reply_memory.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "src/server/service/access_handler.h"
#include "src/server/service/get_handler.h"
#include "src/server/service/hello_handler.h"
#include "src/server/service/history_handler.h"
#include "src/server/service/leader_transfer_handler.h"
#include "src/server/service/lease_handler.h"
#include "src/server/service/members_handler.h"
#include "src/server/service/multi_get_handler.h"
#include "src/server/service/observe_handler.h"
#include "src/server/service/salvage_handler.h"
#include "src/server/service/scan_handler.h"
#include "src/server/service/service.h"
#include "src/server/service/session_handler.h"
#include "src/server/service/snapshot_handler.h"
#include "src/server/service/status_handler.h"
#include "src/server/service/watch_handler.h"
#include "src/server/service/write_handler.h"
#include "src/server/tracing/request_log.h"

namespace quorate::server {

// The members are in dependency order.
struct ServiceComponents {
  ServiceComponents(const Service::Deps& deps, const ServiceLimits& limits)
      : log({deps.log, deps.metrics, deps.replica, limits, deps.stalls, deps.traces}),
        responder({log, deps.metrics, deps.replica, deps.addresses}),
        authorizer(deps.replica, deps.pending_access),
        catch_up(deps.loop, deps.replica),
        authenticator({deps.loop.io(), deps.replica, authorizer, catch_up}),
        requests(limits, authorizer, catch_up, responder),
        replies({deps.loop.io(), limits, requests, responder}),
        reads({deps.loop, deps.replica, deps.metrics, authorizer, requests, responder, replies,
               log.read_blockers()}),
        hello({deps.replica, limits, deps.addresses, requests, responder}),
        write({deps.replica, deps.metrics, limits, authorizer, requests, responder, replies,
               directory, views, log.write_blockers()}),
        get({requests, responder, reads, views}),
        multi_get({requests, responder, reads}),
        scan({limits, requests, responder, reads, views}),
        history({requests, responder, reads}),
        leases({deps.replica, requests, responder, reads}),
        snapshot({deps.replica, authorizer, requests, responder, replies, reads}),
        status({requests, responder, deps.status}),
        sessions({deps.replica, authorizer, reads, directory}),
        salvage({deps.replica, reads}),
        observe({authorizer, log, requests, responder, replies, sessions, salvage, deps.document,
                 deps.document_names}),
        members({deps.replica, authorizer, deps.addresses, deps.http_urls, requests, responder,
                 deps.status}),
        leader_transfer({deps.replica, requests, responder, deps.successors}),
        watch({deps.replica, authorizer, requests, responder, reads}),
        access({deps.replica, authorizer, requests, responder, replies}) {}

  RequestLog log;
  Responder responder;
  Authorizer authorizer;
  CatchUp catch_up;
  Authenticator authenticator;
  RequestTracker requests;
  ReplyMemory replies;
  ReadExecutor reads;
  SessionDirectory directory;
  KeptViews views;

  HelloHandler hello;
  WriteHandler write;
  GetHandler get;
  MultiGetHandler multi_get;
  ScanHandler scan;
  HistoryHandler history;
  LeaseHandler leases;
  SnapshotHandler snapshot;
  StatusHandler status;
  SessionHandler sessions;
  SalvageHandler salvage;
  ObserveHandler observe;
  MembersHandler members;
  LeaderTransferHandler leader_transfer;
  WatchHandler watch;
  AccessHandler access;
};

}  // namespace quorate::server
