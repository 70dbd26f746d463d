// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>A host feature problem to report in the health check.</summary>
/// <param name="Message">A one-line description of the problem and how to fix it.</param>
/// <param name="IsFailure">True if the host should not receive traffic, or false if it is only degraded.</param>
internal readonly record struct FeatureProblem(string Message, bool IsFailure = false)
{
    /// <summary>Gets whether the problem is informational, appearing in the description without affecting the health status.</summary>
    public bool IsNotice { get; private init; }

    public static FeatureProblem Notice(string text) => new(text) { IsNotice = true };
}
