// std::condition_variable::wait is the only function that would need the libstdc++ of GCC 12, which RHEL 9 lacks. Its older
// version differs only if a thread is cancelled. link.py directs the calls here.
__asm__(".symver older_wait, _ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE@GLIBCXX_3.4.11");
void older_wait(void* condition, void* lock);

void __wrap__ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE(void* condition, void* lock) {
  older_wait(condition, lock);
}
