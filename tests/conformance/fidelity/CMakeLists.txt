# The programs of compare.py. They are beside `holdfast`, where the first one finds the runtime.
foreach(name events client)
  add_executable(holdfast_fidelity_${name} ${name}.cc)
  set_target_properties(holdfast_fidelity_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
endforeach()
target_link_libraries(holdfast_fidelity_events PRIVATE holdfast_warnings holdfast_simulated)
target_link_libraries(holdfast_fidelity_client PRIVATE holdfast_warnings holdfast_hiredis)
