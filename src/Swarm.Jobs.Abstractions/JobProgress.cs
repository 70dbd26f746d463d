// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>What a handler last passed to <see cref="JobAttempt.ReportProgress"/>. Immutable.</summary>
public sealed class JobProgress
{
    /// <summary>Gets the completed fraction, from 0 to 1.</summary>
    public double Fraction { get; init; }

    /// <summary>Gets the status message. Empty if the handler did not provide one.</summary>
    public string Text { get; init; } = "";
}
