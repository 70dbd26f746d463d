// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Reflection;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Defines how a node reports its software version, so that users can see which nodes still need upgrading.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeVersions
{
    /// <summary>The engine label that holds the version. All managers preserve engine labels.</summary>
    public const string Label = "swarm.ext.v1.node-version";

    /// <summary>The engine label that identifies a node's application build.</summary>
    public const string BuildLabel = "swarm.ext.v1.build";

    /// <summary>The version of this package, for example <c>1.2.0</c>.</summary>
    public static string Current { get; } =
        typeof(NodeVersions).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0] ?? "";
}
