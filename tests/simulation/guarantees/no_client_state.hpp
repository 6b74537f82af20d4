#pragma once

// Included first, because the headers of newer versions of protobuf and Abseil use some of the names below.
#include "norikv.pb.h"

// meson.build puts this header before every source of this folder. A source does not compile if it, or a header that it
// includes, names the client's state or the copy of that state which the checks of policy keep.
#pragma GCC poison Session ClusterState Admission Ticket Host Policy OperationRecord AttemptRecord
