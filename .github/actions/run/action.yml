name: Holdfast
description: Tests a project's locks, annotates each faulty line, and publishes the summary, JUnit XML and HTML reports

inputs:
  command:
    description: test, run, or both, which tests each lock file and runs each scenario
    default: both
  scenarios:
    description: A lock file, a scenario or a folder
    default: .
  world:
    description: Where scenarios run; sim, live or both
    default: sim
  arguments:
    description: More options for the command, separated by white space; with both, for test if there is a lock file
    default: ""
  drivers:
    description: The driver languages to install, such as "node python"
    default: ""
  artifact:
    description: The name of the artifact with the reports; must be unique in the workflow
    default: holdfast-reports

outputs:
  reports:
    description: The folder with the reports
    value: ${{ steps.run.outputs.reports }}
  junit:
    description: The JUnit XML file of test, or else of run; that of run is always junit.xml in the reports
    value: ${{ steps.run.outputs.junit }}

runs:
  using: composite
  steps:
    - name: Identify the build
      id: build
      shell: bash
      run: |
        cd "$GITHUB_ACTION_PATH/../../.."
        # The drivers' downloaded and compiled files are no part of the build.
        hash=$(find CMake* lockcore reports scenarios sim \
          -regex '.*/drivers/[a-z]*/\(node_modules\|packages\|classes\)' -prune -o -type f -print0 |
          sort -z | xargs -0 sha256sum /etc/os-release | sha256sum)
        key=holdfast-$(uname -m)-${hash:0:16}
        printf '%s\n' "key=$key" "prefix=$RUNNER_TEMP/$key" >>"$GITHUB_OUTPUT"

    - id: cache
      uses: actions/cache/restore@v6
      with:
        key: ${{ steps.build.outputs.key }}
        path: ${{ steps.build.outputs.prefix }}

    - name: Install Holdfast
      shell: bash
      env:
        HOLDFAST_PREFIX: ${{ steps.build.outputs.prefix }}
        DRIVERS: ${{ inputs.drivers }}
      run: |
        cd "$GITHUB_ACTION_PATH/../../.."
        if [ -x "$HOLDFAST_PREFIX/bin/holdfast" ]; then
          bash scenarios/package/install.sh --dependencies
        else
          # A new warning from the runner's compiler must not fail the job.
          CXXFLAGS=-w bash scenarios/package/install.sh "$HOLDFAST_PREFIX"
        fi
        for language in $DRIVERS; do
          "$HOLDFAST_PREFIX/share/holdfast/scenarios/drivers/install.sh" "$language"
        done
        echo "$HOLDFAST_PREFIX/bin" >>"$GITHUB_PATH"

    # Saving here keeps the build even if a scenario fails.
    - if: steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@v6
      with:
        key: ${{ steps.build.outputs.key }}
        path: ${{ steps.build.outputs.prefix }}

    - name: Run Holdfast
      id: run
      shell: bash
      env:
        COMMAND: ${{ inputs.command }}
        SCENARIOS: ${{ inputs.scenarios }}
        WORLD: ${{ inputs.world }}
        ARGUMENTS: ${{ inputs.arguments }}
      run: |
        reports=$(mktemp -d "$RUNNER_TEMP/holdfast-reports.XXXXXX")
        echo "reports=$reports" >>"$GITHUB_OUTPUT"
        : "${SCENARIOS:?set the input scenarios}"

        read -ra arguments <<<"${ARGUMENTS//$'\n'/ }"
        locks=() scenarios=()
        case "$COMMAND/$WORLD" in
          run/*) scenarios=("$SCENARIOS" "${arguments[@]}") ;;
          test/sim) locks=("$SCENARIOS") ;;
          both/*)
            files=$(holdfast list --files "$SCENARIOS")
            mapfile -t locks < <(sed -n 's/^test //p' <<<"$files")
            mapfile -t scenarios < <(sed -n 's/^run //p' <<<"$files")
            if [ ${#scenarios[@]} = 0 ]; then
              [ "$WORLD" = sim ] || { echo "$SCENARIOS has no scenario; remove the input world" >&2; exit 2; }
              locks=("$SCENARIOS") # This also reports an empty folder.
            else
              scenarios+=(--allow-exec) # Like test, it runs the project's own drivers.
            fi
            [ ${#locks[@]} != 0 ] || scenarios+=("${arguments[@]}")
            ;;
          *) echo "set the input command to both, to run, or to test without a world" >&2; exit 2 ;;
        esac

        status=0 junit=$reports/junit.xml
        if [ ${#scenarios[@]} != 0 ]; then
          holdfast run "${scenarios[@]}" --world "$WORLD" --out "$reports" || status=$?
        fi
        if [ ${#locks[@]} != 0 ]; then
          holdfast test "${locks[@]}" --out "$reports" "${arguments[@]}" || status=$?
          junit=$reports/test/junit.xml
        fi

        echo "junit=$junit" >>"$GITHUB_OUTPUT"
        for summary in "$reports/report.md" "$reports/test/report.md"; do
          if [ -f "$summary" ]; then cat "$summary" >>"$GITHUB_STEP_SUMMARY"; fi
        done
        if [ -f "$reports/test/annotations.txt" ]; then cat "$reports/test/annotations.txt"; fi
        find . -type d -name '*.findings' -exec cp -r --parents {} "$reports" ';' -prune
        exit "$status"

    - if: always() && steps.run.outputs.reports != ''
      uses: actions/upload-artifact@v7
      with:
        name: ${{ inputs.artifact }}
        path: ${{ steps.run.outputs.reports }}
