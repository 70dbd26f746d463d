// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Client;

/// <summary>Options for <see cref="TaskOperations.ExecAsync"/>.</summary>
public sealed class ExecOptions
{
    /// <summary>Gets or sets the terminal size. Default: null, which allocates no terminal and keeps standard error separate.</summary>
    public TerminalSize? Terminal { get; set; }

    /// <summary>Gets or sets environment variables, as NAME=VALUE, that override the task's. Default: none.</summary>
    public IReadOnlyList<string> Environment { get; set; } = [];

    /// <summary>Gets or sets the working directory. Default: empty, which uses the task's.</summary>
    public string Directory { get; set; } = "";

    /// <summary>Gets or sets the user name or uid, with an optional <c>:group</c>. Default: empty, which uses the task's user.</summary>
    public string User { get; set; } = "";
}
