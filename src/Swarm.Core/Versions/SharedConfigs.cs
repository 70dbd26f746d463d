// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Marks the configs that applications can use as a source of their configuration.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SharedConfigs
{
    /// <summary>
    /// The label of a config. With the value <c>true</c>, each node can read the config, also without a task that uses it.
    /// </summary>
    public const string Label = "swarm.ext.v1.shared";
}
