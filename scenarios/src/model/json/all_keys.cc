#include "scenarios/src/model/json/all_keys.h"

#include "scenarios/src/model/fault_kinds.h"

namespace holdfast::model {

std::vector<DefinedKeys> all_object_keys() {
  using namespace keys;
  std::vector<DefinedKeys> all;

  // The flag says whether the object belongs in a protocol file.
  for (const ObjectKeys* object :
       {&scenario, &server,       &cluster,    &clock,       &network, &latency,
        &guarded,  &lock,         &client,     &client_lock, &finding, &negative_control,
        &on_point, &distribution, &lognormal,  &app,         &load,    &program,
        &requests, &service,      &postgresql, &mysql}) {
    all.push_back({false, object});
  }
  for (const ObjectKeys& step : steps) all.push_back({false, &step});
  for (const FaultKind& kind : fault_kinds()) all.push_back({false, &kind.object});

  for (const ObjectKeys* object : {&protocol, &command, &script}) all.push_back({true, object});
  return all;
}

}  // namespace holdfast::model
