// A second account of the server in team.mjs: the same tools under another name.
import './team.mjs';
