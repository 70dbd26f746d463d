// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Marks configs that applications can use as a configuration source.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SharedConfigs
{
    /// <summary>A config label that, when <c>true</c>, lets any node read the config even if none of its tasks use it.</summary>
    public const string Label = "swarm.ext.v1.shared";
}
