// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Runtime;

/// <summary>The runtime names used to match tasks to nodes.</summary>
public static class RuntimePlugins
{
    /// <summary>The plugin type under which nodes advertise runtimes. The plugin name is <see cref="IExecutor.RuntimeName"/>.</summary>
    public const string PluginType = RuntimeNames.PluginType;

    /// <summary>The runtime for container tasks.</summary>
    public const string Docker = RuntimeNames.Docker;

    /// <summary>The runtime that runs tasks as operating system processes.</summary>
    public const string Process = RuntimeNames.Process;

    /// <summary>The runtime that runs tasks inside the application.</summary>
    public const string InProcess = RuntimeNames.InProcess;

    /// <summary>Gets the name of the runtime that a task needs.</summary>
    /// <returns>
    /// The kind for a generic task, <see cref="Docker"/> for containers and attachments, or an empty string if the task has no runtime.
    /// </returns>
    public static string NameOf(ClusterTask task) => RuntimeNames.Get(task.Spec);

    /// <summary>Creates the plugin description that advertises a runtime.</summary>
    /// <param name="runtimeName">The executor's runtime name.</param>
    /// <returns>A new plugin description.</returns>
    public static PluginDescription Describe(string runtimeName) => new() { Type = PluginType, Name = runtimeName };
}
