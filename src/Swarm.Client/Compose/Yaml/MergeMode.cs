// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>The ways to merge a value with the value of an earlier file.</summary>
internal enum MergeMode
{
    /// <summary>Both values are combined. This is the default.</summary>
    Combine,

    /// <summary>The later value replaces the earlier value. The tag <c>!override</c> selects it.</summary>
    Replace,

    /// <summary>The key is removed. The tag <c>!reset</c> selects it.</summary>
    Remove,
}
