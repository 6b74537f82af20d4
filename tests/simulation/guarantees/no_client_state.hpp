#pragma once

// meson.build puts this header before every source of this folder. A source does not compile if it, or a header that it
// includes, names the client's state or the copy of that state which the checks of policy keep.
#pragma GCC poison Session ClusterState Admission Ticket Host Policy OperationRecord AttemptRecord
