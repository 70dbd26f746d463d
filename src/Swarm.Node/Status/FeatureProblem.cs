// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>A problem of a feature of the host, for the health check.</summary>
/// <param name="Text">What is wrong, and what to do, in one line.</param>
/// <param name="IsFailure">True if the host must get no traffic. Otherwise it is only degraded.</param>
internal readonly record struct FeatureProblem(string Text, bool IsFailure = false)
{
    /// <summary>Gets whether the problem only appears in the description, because this host itself works normally.</summary>
    public bool IsNotice { get; private init; }

    public static FeatureProblem Notice(string text) => new(text) { IsNotice = true };
}
