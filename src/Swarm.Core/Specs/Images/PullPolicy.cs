// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>
/// When a node pulls a container's image. Without a policy, it asks the registry first, and uses its local image if that fails.
/// </summary>
public enum PullPolicy
{
    /// <summary>Pull before every start, and fail if the pull fails. A local image pinned by digest is not pulled again.</summary>
    Always,

    /// <summary>Pull only if the node does not have the image.</summary>
    Missing,

    /// <summary>Fail if the node does not have the image.</summary>
    Never,
}
