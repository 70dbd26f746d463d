// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Client;

/// <summary>Options for <see cref="TaskOperations.ExecAsync"/>.</summary>
public sealed class ExecOptions
{
    /// <summary>
    /// The size of the terminal. Default: null, which starts the program without a terminal. Then its error output is separate.
    /// </summary>
    public TerminalSize? Terminal { get; set; }

    /// <summary>Environment variables as NAME=VALUE. They replace the variables of the task. Default: none.</summary>
    public IReadOnlyList<string> Environment { get; set; } = [];

    /// <summary>The working directory. Default: empty, which uses the working directory of the task.</summary>
    public string Directory { get; set; } = "";

    /// <summary>The user: a name or uid, with an optional <c>:group</c>. Default: empty, which uses the user of the task.</summary>
    public string User { get; set; } = "";
}
