// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>The names of the built-in runtimes. A generic task's kind is its runtime name.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RuntimeNames
{
    /// <summary>The plugin type that nodes use to advertise runtimes. Each plugin is named after its runtime.</summary>
    public const string PluginType = "Runtime";

    /// <summary>The runtime for container tasks, which are not generic tasks and have no kind.</summary>
    public const string Docker = "docker";

    /// <summary>The runtime that runs tasks as operating system processes.</summary>
    public const string Process = "process";

    /// <summary>The runtime that runs tasks inside the application.</summary>
    public const string InProcess = "inproc";

    /// <summary>The runtime that diagnoses a node's networks. Each task argument is a <see cref="NetworkCheck"/> in string form.</summary>
    public const string NetworkCheck = "network-check";

    /// <summary>Gets the runtime that a task needs.</summary>
    /// <param name="spec">The task spec, or null.</param>
    /// <returns>
    /// A generic task's kind, <see cref="Docker"/> for containers and attachments, or an empty string if no runtime is set.
    /// </returns>
    public static string Get(TaskSpec? spec) =>
        spec?.RuntimeCase switch
        {
            TaskSpec.RuntimeOneofCase.Generic => spec.Generic.Kind,
            TaskSpec.RuntimeOneofCase.Container or TaskSpec.RuntimeOneofCase.Attachment => Docker,
            _ => "",
        };

    /// <summary>Gets the runtime name used in service and task filters.</summary>
    /// <param name="spec">The task spec, or null.</param>
    /// <returns>"container", "attachment", a generic task's kind in lowercase, or an empty string if no runtime is set.</returns>
    public static string GetFilterName(TaskSpec? spec) =>
        spec?.RuntimeCase switch
        {
            TaskSpec.RuntimeOneofCase.Container => "container",
            TaskSpec.RuntimeOneofCase.Attachment => "attachment",
            TaskSpec.RuntimeOneofCase.Generic => spec.Generic.Kind.ToLowerInvariant(),
            _ => "",
        };
}
