// Predicts which watches of the etcd port can resume from their clients' positions.
#pragma once

#include "src/etcd_api/rpc/resume_forecast.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// Reads the whole change log, and may wait for the disk. A failed read gives the default forecast.
etcd_api::ResumeForecast ForecastResumes(const storage::StateMachine& state);

}  // namespace quorate::server
