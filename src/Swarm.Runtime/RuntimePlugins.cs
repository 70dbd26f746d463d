// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Runtime;

/// <summary>Names of the runtimes that nodes provide and tasks need.</summary>
public static class RuntimePlugins
{
    /// <summary>
    /// The plugin type that nodes use to list their runtimes. The name of the plugin is <see cref="IExecutor.RuntimeName"/>.
    /// </summary>
    public const string PluginType = RuntimeNames.PluginType;

    /// <summary>The runtime of container tasks.</summary>
    public const string Docker = RuntimeNames.Docker;

    /// <summary>The runtime that runs tasks as processes of the operating system.</summary>
    public const string Process = RuntimeNames.Process;

    /// <summary>The runtime that runs tasks inside the application.</summary>
    public const string InProcess = RuntimeNames.InProcess;

    /// <summary>Gets the name of the runtime that a task needs.</summary>
    /// <returns>The kind of a generic task. <see cref="Docker"/> for containers and attachments. Empty for a task without a
    /// runtime.</returns>
    public static string NameOf(ClusterTask task) => RuntimeNames.Get(task.Spec);

    /// <summary>Creates the plugin description of a runtime.</summary>
    /// <param name="runtimeName">The runtime name of the executor.</param>
    /// <returns>A new plugin description.</returns>
    public static PluginDescription Describe(string runtimeName) => new() { Type = PluginType, Name = runtimeName };
}
