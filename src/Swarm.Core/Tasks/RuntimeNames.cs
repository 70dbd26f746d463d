// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>The names of the runtimes of this project. A generic task has this name as its kind.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RuntimeNames
{
    /// <summary>The type of the plugins with which nodes list their runtimes. The name of the plugin is the name of the runtime.</summary>
    public const string PluginType = "Runtime";

    /// <summary>The runtime of container tasks. A container task is not a generic task, so it has no kind.</summary>
    public const string Docker = "docker";

    /// <summary>The runtime that runs tasks as processes of the operating system.</summary>
    public const string Process = "process";

    /// <summary>The runtime that runs tasks inside the application.</summary>
    public const string InProcess = "inproc";

    /// <summary>
    /// The runtime that checks the networks of a node. The arguments of its work are the texts of <see cref="NetworkCheck"/>
    /// objects.
    /// </summary>
    public const string NetworkCheck = "network-check";

    /// <summary>Gets the runtime that a task needs.</summary>
    /// <param name="spec">The spec of the task, or null.</param>
    /// <returns>The kind of a generic task. <see cref="Docker"/> for containers and attachments. Empty without a runtime.</returns>
    public static string Get(TaskSpec? spec) =>
        spec?.RuntimeCase switch
        {
            TaskSpec.RuntimeOneofCase.Generic => spec.Generic.Kind,
            TaskSpec.RuntimeOneofCase.Container or TaskSpec.RuntimeOneofCase.Attachment => Docker,
            _ => "",
        };

    /// <summary>Gets the name of a runtime in the filters of services and tasks.</summary>
    /// <param name="spec">The spec of the tasks, or null.</param>
    /// <returns>"container", "attachment", or the kind of a generic task in lower case. Empty if there is no runtime.</returns>
    public static string GetFilterName(TaskSpec? spec) =>
        spec?.RuntimeCase switch
        {
            TaskSpec.RuntimeOneofCase.Container => "container",
            TaskSpec.RuntimeOneofCase.Attachment => "attachment",
            TaskSpec.RuntimeOneofCase.Generic => spec.Generic.Kind.ToLowerInvariant(),
            _ => "",
        };
}
