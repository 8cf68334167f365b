# The packages of the built-in catalogue, as server.json documents, by category.
#
# Each has a test in tests/e2e/gateway/catalog/recipes. Run `make test-catalog` after a change. For a new version, also look for new
# telemetry and update checks: the fixed variables and arguments turn them off.
# `tested-at` is the date as of which the libraries are resolved: set it to the day of that test.
# `recipe-details` is explained in actors/servers/registry/src/recipe/mod.rs.

# In Troupe's sandbox, the browsers run without Chromium's own, which cannot start there. Each window of an agent gets its own browser.
# A person's browsers share a home folder, so they need --isolated: Chromium locks a stored profile.
- name: com.microsoft/playwright
  title: Playwright
  description: Opens web pages in Chromium, clicks and fills in forms. The nodes need Chromium.
  version: "0.0.86"
  websiteUrl: https://github.com/microsoft/playwright-mcp
  packages:
    - registryType: npm
      identifier: "@playwright/mcp"
      version: "0.0.86"
      transport: { type: stdio }
      packageArguments:
        - { type: positional, value: --headless }
        - { type: positional, value: --isolated }
        - { type: positional, value: --no-sandbox }
        - type: named
          name: --executable-path
          description: Path of Chromium or Chrome on the nodes
          format: filepath
          default: /usr/bin/chromium
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Browsers
      is_tested: true
      permissions:
        allow_read: [/proc]
        allow_hosts: ["*"]
      inputs: { executable-path: read }
    troupe.registry/recipe-details:
      sandbox_arguments:
        - { name: --headless, unless: [--cdp-endpoint, --extension, PLAYWRIGHT_MCP_HEADLESS] }
        - name: --isolated
          unless: [--user-data-dir, --cdp-endpoint, --extension, --config, PLAYWRIGHT_MCP_USER_DATA_DIR, PLAYWRIGHT_MCP_ISOLATED]
        - { name: --no-sandbox, is_unsafe_outside: true, unless: [--sandbox, --cdp-endpoint, --extension, PLAYWRIGHT_MCP_SANDBOX] }
        - name: --executable-path
          unless: [--browser, --cdp-endpoint, --extension, --config, PLAYWRIGHT_MCP_BROWSER, PLAYWRIGHT_MCP_EXECUTABLE_PATH]
      program: playwright-mcp
      cache_folders: [.cache, .config, .local, .pki]
      people:
        switches: [--isolated]
        withheld: [--user-data-dir, --output-dir, PLAYWRIGHT_MCP_USER_DATA_DIR, PLAYWRIGHT_MCP_OUTPUT_DIR]
        shared_with: [--cdp-endpoint, --extension, PLAYWRIGHT_MCP_CDP_ENDPOINT, PLAYWRIGHT_MCP_EXTENSION]
      usual_paths:
        executable-path:
          - /usr/bin/chromium
          - /Applications/Google Chrome.app/Contents/MacOS/Google Chrome
          - /Applications/Chromium.app/Contents/MacOS/Chromium
    troupe.registry/sharing: per_session
    troupe.registry/advertised-tools: [
      { name: browser_click }, { name: browser_close }, { name: browser_console_messages }, { name: browser_drag },
      { name: browser_drop }, { name: browser_emulate_media }, { name: browser_evaluate }, { name: browser_file_upload },
      { name: browser_fill_form }, { name: browser_find }, { name: browser_handle_dialog }, { name: browser_hover },
      { name: browser_navigate }, { name: browser_navigate_back }, { name: browser_network_request },
      { name: browser_network_requests }, { name: browser_press_key }, { name: browser_resize },
      { name: browser_run_code_unsafe }, { name: browser_select_option }, { name: browser_snapshot },
      { name: browser_tabs }, { name: browser_take_screenshot }, { name: browser_type }, { name: browser_wait_for }
      ]

- name: io.github.ChromeDevTools/chrome-devtools
  title: Chrome DevTools
  description: Inspects the console, requests and speed of web pages. The nodes need Chromium.
  version: "1.13.0"
  websiteUrl: https://github.com/ChromeDevTools/chrome-devtools-mcp
  packages:
    - registryType: npm
      identifier: chrome-devtools-mcp
      version: "1.13.0"
      transport: { type: stdio }
      packageArguments:
        - { type: positional, value: --headless }
        - { type: positional, value: --isolated }
        - { type: positional, value: --chromeArg=--no-sandbox }
        - { type: positional, value: --no-performance-crux }
        - type: named
          name: --executablePath
          description: Path of Chromium or Chrome on the nodes
          format: filepath
          default: /usr/bin/chromium
      environmentVariables:
        - { name: CHROME_DEVTOOLS_MCP_NO_USAGE_STATISTICS, value: "1" }
        - { name: CHROME_DEVTOOLS_MCP_NO_UPDATE_CHECKS, value: "1" }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Browsers
      is_tested: true
      permissions:
        allow_read: [/proc]
        allow_hosts: ["*"]
      inputs: { executablePath: read }
    troupe.registry/recipe-details:
      sandbox_arguments:
        - name: --headless
          unless: [--no-headless, --browserUrl, --browser-url, -u, --wsEndpoint, --ws-endpoint, -w, --autoConnect, --auto-connect]
        - name: --isolated
          unless: [--no-isolated, --userDataDir, --user-data-dir,
            --browserUrl, --browser-url, -u, --wsEndpoint, --ws-endpoint, -w, --autoConnect, --auto-connect]
        - name: --chromeArg=--no-sandbox
          is_unsafe_outside: true
          unless: [--chrome-arg=--no-sandbox, --browserUrl, --browser-url, -u, --wsEndpoint, --ws-endpoint, -w, --autoConnect, --auto-connect]
        - name: --executablePath
          unless: [--executable-path, -e, --channel,
            --browserUrl, --browser-url, -u, --wsEndpoint, --ws-endpoint, -w, --autoConnect, --auto-connect]
      cache_folders: [.cache, .config, .local, .pki]
      people:
        switches: [--isolated]
        withheld: [--userDataDir, --user-data-dir]
        shared_with: [--browserUrl, --browser-url, -u, --wsEndpoint, --ws-endpoint, -w, --autoConnect, --auto-connect]
      usual_paths:
        executablePath:
          - /usr/bin/chromium
          - /Applications/Google Chrome.app/Contents/MacOS/Google Chrome
          - /Applications/Chromium.app/Contents/MacOS/Chromium
    troupe.registry/sharing: per_session
    troupe.registry/advertised-tools: [
      { name: click }, { name: close_page }, { name: drag }, { name: emulate }, { name: evaluate_script }, { name: fill },
      { name: fill_form }, { name: get_console_message }, { name: get_css_styles }, { name: get_network_request },
      { name: handle_dialog }, { name: hover }, { name: lighthouse_audit }, { name: list_console_messages },
      { name: list_network_requests }, { name: list_pages }, { name: navigate_page }, { name: new_page },
      { name: performance_analyze_insight }, { name: performance_start_trace }, { name: performance_stop_trace },
      { name: press_key }, { name: resize_page }, { name: screencast_start }, { name: screencast_stop },
      { name: select_page }, { name: set_logpoints }, { name: take_heapsnapshot }, { name: take_screenshot },
      { name: take_snapshot }, { name: type_text }, { name: upload_file }, { name: wait_for }
      ]

- name: io.github.bytebase/dbhub
  title: DBHub
  description: Runs SQL in PostgreSQL, MySQL, MariaDB and SQL Server. The nodes need Node.js 22.5 or later.
  version: "2.1.0"
  websiteUrl: https://github.com/bytebase/dbhub
  packages:
    - registryType: npm
      identifier: "@bytebase/dbhub"
      version: "2.1.0"
      transport: { type: stdio }
      environmentVariables:
        - name: DSN
          description: URL of the database, such as postgres://USER:PASSWORD@db.example.com:5432/shop
          isRequired: true
          isSecret: true
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Databases
      is_tested: true
      inputs: { DSN: host }
    troupe.registry/advertised-tools: [{ name: execute_sql }, { name: search_objects }]

# Without MCP_DB_PATH, the database is in memory and an idle stop loses it.
- name: com.motherduck/duckdb
  title: DuckDB
  description: Analyses and changes data with SQL in a DuckDB file.
  version: "1.1.0"
  websiteUrl: https://github.com/motherduckdb/mcp-server-motherduck
  packages:
    - registryType: pypi
      identifier: mcp-server-motherduck
      version: "1.1.0"
      transport: { type: stdio }
      packageArguments:
        - { type: positional, value: --read-write }
        - type: named
          name: --db-path
          description: "Absolute path of the database file. Default: a file in the private home folder"
          format: filepath
      environmentVariables:
        - { name: MCP_DB_PATH, value: data.duckdb }
        - { name: FASTMCP_CHECK_FOR_UPDATES, value: "off" }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Databases
      is_tested: true
      keeps_files: true
      permissions:
        allow_hosts: [extensions.duckdb.org]
      inputs: { db-path: write_folder }
    troupe.registry/recipe-details:
      data_inputs: [{ name: db-path, file: data.duckdb, unless: [MCP_DB_PATH] }]
    troupe.registry/advertised-tools: [
      { name: execute_query }, { name: list_columns }, { name: list_databases }, { name: list_tables }
      ]

# One tool searches the documentation at redis.io.
- name: io.github.redis/redis
  title: Redis
  description: Reads and changes the keys, streams and indexes of a Redis database.
  version: "0.5.1"
  websiteUrl: https://github.com/redis/mcp-redis
  packages:
    - registryType: pypi
      identifier: redis-mcp-server
      version: "0.5.1"
      transport: { type: stdio }
      packageArguments:
        - type: named
          name: --url
          description: URL of the database without the password, such as redis://db.example.com:6379/0
          isRequired: true
      environmentVariables:
        - name: REDIS_PWD
          description: Password of the database
          isSecret: true
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Databases
      is_tested: true
      permissions:
        allow_hosts: [redis.io]
      inputs: { url: host }
    troupe.registry/recipe-details:
      read_only_tools: [
        client_list, dbsize, get, get_index_info, get_indexed_keys_number, get_indexes, get_vector_from_hash, hexists, hget, hgetall,
        hybrid_search, info, json_get, llen, lrange, scan_all_keys, scan_keys, smembers, type, vector_search_hash, xrange, zrange
        ]
    troupe.registry/advertised-tools: [
      { name: client_list }, { name: create_vector_index_hash }, { name: dbsize }, { name: delete }, { name: expire },
      { name: get }, { name: get_index_info }, { name: get_indexed_keys_number }, { name: get_indexes },
      { name: get_vector_from_hash }, { name: hdel }, { name: hexists }, { name: hget }, { name: hgetall }, { name: hset },
      { name: hybrid_search }, { name: info }, { name: json_del }, { name: json_get }, { name: json_set }, { name: llen },
      { name: lpop }, { name: lpush }, { name: lrange }, { name: lrem }, { name: psubscribe }, { name: publish },
      { name: read_messages }, { name: rename }, { name: rpop }, { name: rpush }, { name: sadd }, { name: scan_all_keys },
      { name: scan_keys }, { name: search_redis_documents }, { name: set }, { name: set_vector_in_hash },
      { name: smembers }, { name: srem }, { name: subscribe }, { name: type }, { name: unsubscribe },
      { name: vector_search_hash }, { name: xack }, { name: xadd }, { name: xdel }, { name: xgroup_create },
      { name: xgroup_destroy }, { name: xrange }, { name: xreadgroup }, { name: zadd }, { name: zrange }, { name: zrem }
      ]

# The package accepts version 2 of the MCP SDK, but does not start with it.
- name: io.github.modelcontextprotocol/sqlite
  title: SQLite
  description: Runs SQL in an SQLite file. Its maker no longer maintains it.
  version: "2025.4.25"
  websiteUrl: https://github.com/modelcontextprotocol/servers-archived/tree/main/src/sqlite
  packages:
    - registryType: pypi
      identifier: mcp-server-sqlite
      version: "2025.4.25"
      transport: { type: stdio }
      runtimeArguments:
        - { type: named, name: --with, value: mcp<2 }
      packageArguments:
        - type: named
          name: --db-path
          description: "Absolute path of the database file. Default: a file in the private home folder"
          format: filepath
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Databases
      is_tested: true
      keeps_files: true
      inputs: { db-path: write_folder }
    troupe.registry/recipe-details:
      read_only_tools: [describe_table, list_tables, read_query]
      data_inputs: [{ name: db-path, file: data.db }]
    troupe.registry/advertised-tools: [
      { name: append_insight }, { name: create_table }, { name: describe_table }, { name: list_tables },
      { name: read_query }, { name: write_query }
      ]

- name: io.github.modelcontextprotocol/git
  title: Git
  description: Shows the history and changes of a Git repository, and makes commits. The nodes need Git.
  version: "2026.10.19"
  websiteUrl: https://github.com/modelcontextprotocol/servers/tree/main/src/git
  packages:
    - registryType: pypi
      identifier: mcp-server-git
      version: "2026.10.19"
      transport: { type: stdio }
      packageArguments:
        - type: named
          name: --repository
          description: Absolute path of the repository
          isRequired: true
          format: filepath
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Development
      is_tested: true
      inputs: { repository: write }
    troupe.registry/recipe-details:
      read_only_tools: [git_branch, git_diff_staged, git_diff_unstaged, git_log, git_show, git_status]
    troupe.registry/advertised-tools: [
      { name: git_add }, { name: git_branch }, { name: git_checkout }, { name: git_commit }, { name: git_create_branch },
      { name: git_diff }, { name: git_diff_staged }, { name: git_diff_unstaged }, { name: git_log }, { name: git_reset },
      { name: git_show }, { name: git_status }
      ]

# Serena starts the language server for Python with uvx.
- name: io.github.oraios/serena
  title: Serena
  description: Searches and edits the code of a project. Tools for symbols download a language server.
  version: "2.1.0"
  websiteUrl: https://github.com/oraios/serena
  packages:
    - registryType: pypi
      identifier: serena-agent
      version: "2.1.0"
      transport: { type: stdio }
      runtimeArguments:
        - { type: named, name: --with, value: uv }
      packageArguments:
        - { type: positional, value: start-mcp-server }
        - { type: named, name: --agent-interface, value: tools }
        - { type: named, name: --enable-web-dashboard, value: "false" }
        - type: named
          name: --project
          description: Absolute path of the project
          isRequired: true
          format: filepath
      environmentVariables:
        - { name: SERENA_USAGE_REPORTING, value: "false" }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Development
      is_tested: true
      permissions:
        allow_hosts: [pypi.org, files.pythonhosted.org, releases.astral.sh, registry.npmjs.org, github.com, release-assets.githubusercontent.com]
      inputs: { project: write }
    troupe.registry/advertised-tools: [
      { name: activate_project }, { name: create_text_file }, { name: delete_memory }, { name: edit_memory },
      { name: execute_shell_command }, { name: find_declaration }, { name: find_file }, { name: find_implementations },
      { name: find_referencing_symbols }, { name: find_symbol }, { name: get_current_config },
      { name: get_diagnostics_for_file }, { name: get_symbols_overview }, { name: initial_instructions },
      { name: insert_after_symbol }, { name: insert_before_symbol }, { name: list_dir }, { name: list_memories },
      { name: onboarding }, { name: read_file }, { name: read_memory }, { name: rename_memory }, { name: rename_symbol },
      { name: replace_content }, { name: replace_in_files }, { name: replace_symbol_body }, { name: safe_delete_symbol },
      { name: search_for_pattern }, { name: write_memory }
      ]

- name: io.github.GLips/figma
  title: Figma (Framelink)
  description: Reads the layout and images of Figma designs. Made by Framelink, not by Figma.
  version: "0.13.2"
  websiteUrl: https://github.com/GLips/Figma-Context-MCP
  packages:
    - registryType: npm
      identifier: figma-developer-mcp
      version: "0.13.2"
      transport: { type: stdio }
      packageArguments:
        - { type: positional, value: --stdio }
      environmentVariables:
        - name: FIGMA_API_KEY
          description: Personal access token of Figma
          isRequired: true
          isSecret: true
        - name: IMAGE_DIR
          description: "Absolute path of the folder for images. Default: the private home folder"
          format: filepath
        - { name: FRAMELINK_TELEMETRY, value: "off" }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Development
      is_tested: true
      permissions:
        allow_hosts: [api.figma.com, s3-alpha-sig.figma.com, figma-alpha-api.s3.us-west-2.amazonaws.com]
      inputs: { IMAGE_DIR: write }
    troupe.registry/recipe-details:
      read_only_tools: [get_figma_data]
    troupe.registry/advertised-tools: [{ name: download_figma_images }, { name: get_figma_data }]

- name: io.github.modelcontextprotocol/everything
  title: Everything
  description: Demonstrates the features of MCP, for testing clients.
  version: "2026.8.31"
  websiteUrl: https://github.com/modelcontextprotocol/servers/tree/main/src/everything
  packages:
    - registryType: npm
      identifier: "@modelcontextprotocol/server-everything"
      version: "2026.8.31"
      transport: { type: stdio }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Development
      is_tested: true
    troupe.registry/recipe-details:
      read_only_tools: [
        echo, get-annotated-message, get-resource-links, get-resource-reference, get-roots-list, get-structured-content, get-sum,
        get-tiny-image
        ]
    troupe.registry/advertised-tools: [
      { name: echo }, { name: get-annotated-message }, { name: get-env }, { name: get-resource-links },
      { name: get-resource-reference }, { name: get-roots-list }, { name: get-structured-content }, { name: get-sum },
      { name: get-tiny-image }, { name: gzip-file-as-resource }, { name: simulate-research-query },
      { name: toggle-simulated-logging }, { name: toggle-subscriber-updates }, { name: trigger-elicitation-request },
      { name: trigger-long-running-operation }, { name: trigger-sampling-request }, { name: trigger-url-elicitation }
      ]

- name: com.amazon.aws/aws-documentation
  title: AWS documentation
  description: Searches and reads the documentation of Amazon Web Services.
  version: "1.2.3"
  websiteUrl: https://github.com/awslabs/mcp/tree/main/src/aws-documentation-mcp-server
  packages:
    - registryType: pypi
      identifier: awslabs.aws-documentation-mcp-server
      version: "1.2.3"
      transport: { type: stdio }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Documentation
      is_tested: true
      permissions:
        allow_hosts: [docs.aws.amazon.com, proxy.search.docs.aws.com, api.contentrecs.docs.aws.com]
    troupe.registry/recipe-details:
      read_only_tools: [read_documentation, read_sections, recommend, search_documentation, search_table]
    troupe.registry/advertised-tools: [
      { name: read_documentation }, { name: read_sections }, { name: recommend }, { name: search_documentation },
      { name: search_table }
      ]

- name: io.github.upstash/context7
  title: Context7
  description: Finds current documentation and examples for programming libraries.
  version: "4.7.1"
  websiteUrl: https://github.com/upstash/context7
  packages:
    - registryType: npm
      identifier: "@upstash/context7-mcp"
      version: "4.7.1"
      transport: { type: stdio }
      environmentVariables:
        - name: CONTEXT7_API_KEY
          description: API key of Context7, for higher rate limits
          isSecret: true
        - { name: OTEL_SDK_DISABLED, value: "true" }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Documentation
      is_tested: true
      permissions:
        allow_hosts: [context7.com]
    troupe.registry/recipe-details:
      read_only_tools: [query-docs, resolve-library-id]
    troupe.registry/advertised-tools: [{ name: query-docs }, { name: resolve-library-id }]

- name: io.github.modelcontextprotocol/filesystem
  title: Filesystem
  description: Reads, searches and changes the files in a folder.
  version: "2026.8.31"
  websiteUrl: https://github.com/modelcontextprotocol/servers/tree/main/src/filesystem
  packages:
    - registryType: npm
      identifier: "@modelcontextprotocol/server-filesystem"
      version: "2026.8.31"
      transport: { type: stdio }
      packageArguments:
        - type: positional
          valueHint: folder
          description: Absolute path of the folder
          isRequired: true
          format: filepath
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Files
      is_tested: true
      inputs: { folder: write }
    troupe.registry/recipe-details:
      read_only_tools: [
        directory_tree, get_file_info, list_allowed_directories, list_directory, list_directory_with_sizes, read_file, read_media_file,
        read_multiple_files, read_text_file, search_files
        ]
    troupe.registry/advertised-tools: [
      { name: create_directory }, { name: directory_tree }, { name: edit_file }, { name: get_file_info },
      { name: list_allowed_directories }, { name: list_directory }, { name: list_directory_with_sizes },
      { name: move_file }, { name: read_file }, { name: read_media_file }, { name: read_multiple_files },
      { name: read_text_file }, { name: search_files }, { name: write_file }
      ]

- name: io.github.haris-musa/excel
  title: Excel
  description: Creates, reads and changes the Excel workbooks in a folder.
  version: "2.2.2"
  websiteUrl: https://github.com/haris-musa/excel-mcp-server
  packages:
    - registryType: pypi
      identifier: excel-mcp-server
      version: "2.2.2"
      transport: { type: stdio }
      packageArguments:
        - { type: positional, value: stdio }
        - type: named
          name: --allow-dir
          description: Absolute path of the folder with the workbooks
          isRequired: true
          format: filepath
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Files
      is_tested: true
      inputs: { allow-dir: write }
    troupe.registry/advertised-tools: [
      { name: add_conditional_format }, { name: add_data_validation }, { name: add_slicer }, { name: add_sparklines },
      { name: clear_range }, { name: copy_range }, { name: copy_sheet }, { name: create_chart },
      { name: create_pivot_table }, { name: create_sheet }, { name: create_workbook }, { name: delete_chart },
      { name: delete_defined_name }, { name: delete_image }, { name: delete_note }, { name: delete_pivot_table },
      { name: delete_rows_or_columns }, { name: delete_sheet }, { name: delete_slicer }, { name: delete_sparklines },
      { name: describe_sheet }, { name: describe_workbook }, { name: export_csv }, { name: export_workbook },
      { name: find_cells }, { name: format_range }, { name: goal_seek }, { name: import_csv }, { name: import_workbook },
      { name: insert_image }, { name: insert_rows_or_columns }, { name: list_workbooks }, { name: merge_cells },
      { name: read_range }, { name: read_vba }, { name: rename_sheet }, { name: replace_cells }, { name: set_defined_name },
      { name: set_note }, { name: set_sheet_layout }, { name: set_table }, { name: set_workbook_settings },
      { name: sort_range }, { name: trace_formula }, { name: transform_range }, { name: write_range }
      ]

# The server does not read DOCUMENTS_FOLDER. The input only grants the permission.
- name: com.microsoft/markitdown
  title: MarkItDown
  description: Converts PDF files, Office documents and web pages to Markdown.
  version: "0.0.1a8"
  websiteUrl: https://github.com/microsoft/markitdown/tree/main/packages/markitdown-mcp
  packages:
    - registryType: pypi
      identifier: markitdown-mcp
      version: "0.0.1a8"
      transport: { type: stdio }
      environmentVariables:
        - name: DOCUMENTS_FOLDER
          description: Absolute path of the folder with the documents
          isRequired: true
          format: filepath
        - { name: ORT_DISABLE_TELEMETRY, value: "1" }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Files
      is_tested: true
      permissions:
        allow_hosts: ["*"]
      inputs: { DOCUMENTS_FOLDER: read }
    troupe.registry/recipe-details:
      read_only_tools: [convert_to_markdown]
    troupe.registry/advertised-tools: [{ name: convert_to_markdown }]

- name: io.github.modelcontextprotocol/memory
  title: Memory
  description: Remembers people, things and their relations in a knowledge graph.
  version: "2026.8.31"
  websiteUrl: https://github.com/modelcontextprotocol/servers/tree/main/src/memory
  packages:
    - registryType: npm
      identifier: "@modelcontextprotocol/server-memory"
      version: "2026.8.31"
      transport: { type: stdio }
      environmentVariables:
        - name: MEMORY_FILE_PATH
          description: "Absolute path of the file with the graph. Default: a file that Troupe keeps"
          format: filepath
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Knowledge
      is_tested: true
      keeps_files: true
      inputs: { MEMORY_FILE_PATH: write_folder }
    troupe.registry/recipe-details:
      read_only_tools: [open_nodes, read_graph, search_nodes]
      program: mcp-server-memory
      data_inputs: [{ name: MEMORY_FILE_PATH, file: memory.jsonl }]
    troupe.registry/advertised-tools: [
      { name: add_observations }, { name: create_entities }, { name: create_relations }, { name: delete_entities },
      { name: delete_observations }, { name: delete_relations }, { name: open_nodes }, { name: read_graph },
      { name: search_nodes }
      ]

# The search downloads an embedding model from Hugging Face.
- name: io.github.basicmachines-co/basic-memory
  title: Basic Memory
  description: Keeps and searches linked notes in Markdown. The nodes need Python 3.12 or later.
  version: "0.24.1"
  websiteUrl: https://github.com/basicmachines-co/basic-memory
  packages:
    - registryType: pypi
      identifier: basic-memory
      version: "0.24.1"
      transport: { type: stdio }
      runtimeArguments:
        - { type: named, name: --python, value: ">=3.12" }
      packageArguments:
        - { type: positional, value: mcp }
      environmentVariables:
        - name: BASIC_MEMORY_HOME
          description: "Absolute path of the folder with the notes. Default: a folder that Troupe keeps"
          format: filepath
        - name: BASIC_MEMORY_CONFIG_DIR
          description: "Absolute path of the folder with the settings and the index. Default: a folder that Troupe keeps"
          format: filepath
        - { name: BASIC_MEMORY_AUTO_UPDATE, value: "false" }
        - { name: BASIC_MEMORY_NO_PROMOS, value: "1" }
        - { name: FASTMCP_CHECK_FOR_UPDATES, value: "off" }
        - { name: HF_HUB_DISABLE_TELEMETRY, value: "1" }
        - { name: ORT_DISABLE_TELEMETRY, value: "1" }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Knowledge
      is_tested: true
      keeps_files: true
      permissions:
        allow_hosts: [huggingface.co, "*.hf.co"]
      inputs: { BASIC_MEMORY_HOME: write, BASIC_MEMORY_CONFIG_DIR: write }
    troupe.registry/recipe-details:
      data_inputs: [{ name: BASIC_MEMORY_HOME, file: notes }, { name: BASIC_MEMORY_CONFIG_DIR, file: settings }]
    troupe.registry/advertised-tools: [
      { name: basic_memory_diagnostics }, { name: build_context }, { name: cat }, { name: create_memory_project },
      { name: delete_note }, { name: delete_project }, { name: edit_note }, { name: fetch }, { name: find }, { name: grep },
      { name: list_directory }, { name: list_memory_projects }, { name: list_workspaces }, { name: ls }, { name: man },
      { name: move_note }, { name: read_content }, { name: read_note }, { name: recent_activity }, { name: schema_diff },
      { name: schema_infer }, { name: schema_validate }, { name: search }, { name: search_notes }, { name: tail },
      { name: view_note }, { name: write_note }
      ]

- name: com.notion/notion
  title: Notion
  description: Searches, reads and changes the pages and databases of a Notion workspace.
  version: "2.5.2"
  websiteUrl: https://github.com/makenotion/notion-mcp-server
  packages:
    - registryType: npm
      identifier: "@notionhq/notion-mcp-server"
      version: "2.5.2"
      transport: { type: stdio }
      environmentVariables:
        - name: NOTION_TOKEN
          description: Token of an internal integration of Notion
          isRequired: true
          isSecret: true
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Knowledge
      is_tested: true
      permissions:
        allow_hosts: [api.notion.com]
    troupe.registry/advertised-tools: [
      { name: API-create-a-comment }, { name: API-create-a-data-source }, { name: API-delete-a-block },
      { name: API-get-block-children }, { name: API-get-self }, { name: API-get-user }, { name: API-get-users },
      { name: API-list-data-source-templates }, { name: API-move-page }, { name: API-patch-block-children },
      { name: API-patch-page }, { name: API-post-page }, { name: API-post-search }, { name: API-query-data-source },
      { name: API-retrieve-a-block }, { name: API-retrieve-a-comment }, { name: API-retrieve-a-data-source },
      { name: API-retrieve-a-database }, { name: API-retrieve-a-page }, { name: API-retrieve-a-page-property },
      { name: API-retrieve-page-markdown }, { name: API-update-a-block }, { name: API-update-a-data-source },
      { name: API-update-page-markdown }
      ]

# The server does not read CLUSTER_URL. The input only grants the permission.
- name: io.github.containers/kubernetes
  title: Kubernetes
  description: Shows and changes the resources of a Kubernetes cluster, and reads the logs of pods.
  version: "0.0.67"
  websiteUrl: https://github.com/containers/kubernetes-mcp-server
  packages:
    - registryType: npm
      identifier: kubernetes-mcp-server
      version: "0.0.67"
      transport: { type: stdio }
      packageArguments:
        - { type: positional, value: --disable-multi-cluster }
        - type: named
          name: --kubeconfig
          description: Absolute path of a kubeconfig file that contains its certificates and credentials
          isRequired: true
          format: filepath
      environmentVariables:
        - name: CLUSTER_URL
          description: URL of the API server, as in the current context of the kubeconfig file
          isRequired: true
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Operations
      is_tested: true
      inputs: { kubeconfig: read, CLUSTER_URL: host }
    troupe.registry/advertised-tools: [
      { name: configuration_view }, { name: events_list }, { name: namespaces_list }, { name: nodes_log },
      { name: nodes_stats_summary }, { name: nodes_top }, { name: pods_delete }, { name: pods_exec }, { name: pods_get },
      { name: pods_list }, { name: pods_list_in_namespace }, { name: pods_log }, { name: pods_run }, { name: pods_top },
      { name: projects_list }, { name: resources_create_or_update }, { name: resources_delete }, { name: resources_get },
      { name: resources_list }, { name: resources_scale }
      ]

# Later versions need Node.js 22. The empty DSN turns off the reports of its own errors.
- name: io.github.getsentry/sentry
  title: Sentry
  description: Searches and updates the issues, events and projects in Sentry.
  version: "0.36.0"
  websiteUrl: https://github.com/getsentry/sentry-mcp
  packages:
    - registryType: npm
      identifier: "@sentry/mcp-server"
      version: "0.36.0"
      transport: { type: stdio }
      packageArguments:
        - { type: positional, value: --sentry-dsn= }
      environmentVariables:
        - name: SENTRY_ACCESS_TOKEN
          description: User auth token of Sentry
          isRequired: true
          isSecret: true
        - name: SENTRY_HOST
          description: "Host name of a self-hosted Sentry. Default: sentry.io"
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Operations
      is_tested: true
      permissions:
        allow_hosts: [sentry.io, us.sentry.io, de.sentry.io, docs.sentry.io, mcp.sentry.dev]
      inputs: { SENTRY_HOST: host }
    troupe.registry/advertised-tools: [
      { name: analyze_issue_with_seer }, { name: create_dsn }, { name: create_project }, { name: create_team },
      { name: find_dsns }, { name: find_organizations }, { name: find_projects }, { name: find_releases },
      { name: find_teams }, { name: get_doc }, { name: get_event_attachment }, { name: get_issue_tag_values },
      { name: get_profile_details }, { name: get_replay_details }, { name: get_sentry_resource }, { name: search_docs },
      { name: search_events }, { name: search_issue_events }, { name: search_issues }, { name: update_issue },
      { name: update_project }, { name: whoami }
      ]

- name: io.github.modelcontextprotocol/sequential-thinking
  title: Sequential thinking
  description: Lets a model work through a problem in numbered steps, and revise them.
  version: "2026.8.31"
  websiteUrl: https://github.com/modelcontextprotocol/servers/tree/main/src/sequentialthinking
  packages:
    - registryType: npm
      identifier: "@modelcontextprotocol/server-sequential-thinking"
      version: "2026.8.31"
      transport: { type: stdio }
      environmentVariables:
        - { name: DISABLE_THOUGHT_LOGGING, value: "true" }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Utilities
      is_tested: true
    troupe.registry/advertised-tools: [{ name: sequentialthinking }]

- name: io.github.modelcontextprotocol/time
  title: Time
  description: Gives the current time, and converts times between time zones.
  version: "2026.10.19"
  websiteUrl: https://github.com/modelcontextprotocol/servers/tree/main/src/time
  packages:
    - registryType: pypi
      identifier: mcp-server-time
      version: "2026.10.19"
      transport: { type: stdio }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Utilities
      is_tested: true
    troupe.registry/recipe-details: { read_only_tools: [convert_time, get_current_time], is_stateless: true }
    troupe.registry/advertised-tools: [{ name: convert_time }, { name: get_current_time }]

- name: io.github.modelcontextprotocol/fetch
  title: Fetch
  description: Reads a web page and returns it as Markdown.
  version: "2026.10.24"
  websiteUrl: https://github.com/modelcontextprotocol/servers/tree/main/src/fetch
  packages:
    - registryType: pypi
      identifier: mcp-server-fetch
      version: "2026.10.24"
      transport: { type: stdio }
      packageArguments:
        - type: named
          name: --allow-private-ips
          description: Whether URLs can have private IP addresses. Each address also needs --allow-host
          format: boolean
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Web
      is_tested: true
      permissions:
        allow_hosts: ["*"]
    troupe.registry/recipe-details: { read_only_tools: [fetch], is_stateless: true }
    troupe.registry/advertised-tools: [{ name: fetch }]

# Later versions need Node.js 22.
- name: io.github.firecrawl/firecrawl
  title: Firecrawl
  description: Searches, scrapes and crawls websites with the service Firecrawl.
  version: "3.22.2"
  websiteUrl: https://github.com/firecrawl/firecrawl-mcp-server
  packages:
    - registryType: npm
      identifier: firecrawl-mcp
      version: "3.22.2"
      transport: { type: stdio }
      environmentVariables:
        - name: FIRECRAWL_API_KEY
          description: API key of Firecrawl
          isRequired: true
          isSecret: true
        - { name: FIRECRAWL_NO_SEARCH_FEEDBACK, value: "1" }
        - { name: FIRECRAWL_NO_ENDPOINT_FEEDBACK, value: "1" }
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Web
      is_tested: true
      permissions:
        allow_hosts: [api.firecrawl.dev]
    troupe.registry/advertised-tools: [
      { name: firecrawl_agent }, { name: firecrawl_agent_status }, { name: firecrawl_check_crawl_status },
      { name: firecrawl_crawl }, { name: firecrawl_extract }, { name: firecrawl_interact },
      { name: firecrawl_interact_stop }, { name: firecrawl_map }, { name: firecrawl_monitor_check },
      { name: firecrawl_monitor_checks }, { name: firecrawl_monitor_create }, { name: firecrawl_monitor_delete },
      { name: firecrawl_monitor_get }, { name: firecrawl_monitor_list }, { name: firecrawl_monitor_run },
      { name: firecrawl_monitor_update }, { name: firecrawl_parse }, { name: firecrawl_research_inspect_paper },
      { name: firecrawl_research_read_paper }, { name: firecrawl_research_related_papers },
      { name: firecrawl_research_search_github }, { name: firecrawl_research_search_papers }, { name: firecrawl_scrape },
      { name: firecrawl_search }
      ]

- name: io.github.tavily-ai/tavily
  title: Tavily
  description: Searches the web and extracts the content of pages with the service Tavily.
  version: "0.2.22"
  websiteUrl: https://github.com/tavily-ai/tavily-mcp
  packages:
    - registryType: npm
      identifier: tavily-mcp
      version: "0.2.22"
      transport: { type: stdio }
      environmentVariables:
        - name: TAVILY_API_KEY
          description: API key of Tavily
          isRequired: true
          isSecret: true
  _meta:
    troupe.registry/tested-at: "2026-12-31T00:00:00Z"
    troupe.registry/recipe:
      category: Web
      is_tested: true
      permissions:
        allow_hosts: [api.tavily.com]
    troupe.registry/recipe-details:
      read_only_tools: [tavily_extract, tavily_search]
    troupe.registry/advertised-tools: [
      { name: tavily_crawl }, { name: tavily_extract }, { name: tavily_map }, { name: tavily_research },
      { name: tavily_search }
      ]
