# Leaves out the helpers of llama.cpp's own programs, which the bindings compile but never call: a third of the build.
set(LLAMA_BUILD_COMMON OFF)
