// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>Marks the configs that applications can use as a source of their configuration.</summary>
public static class SharedConfigs
{
    /// <summary>
    /// The label of a config. With the value <c>true</c>, each node can read the config, also without a task that uses it.
    /// </summary>
    public const string Label = "swarm.ext.v1.shared";
}
