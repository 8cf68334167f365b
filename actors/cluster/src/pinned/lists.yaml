news:
  0 Outdated: text
  1 Changed:
  - text
  - 0 tools: nothing
    1 resources: nothing
    2 resource_templates: nothing
    3 prompts: nothing
