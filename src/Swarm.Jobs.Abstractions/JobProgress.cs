// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>An immutable snapshot of the progress last reported through <see cref="JobAttempt.ReportProgress"/>.</summary>
public sealed class JobProgress
{
    /// <summary>Gets the completed fraction, from 0 to 1.</summary>
    public double Fraction { get; init; }

    /// <summary>Gets the status message, or an empty string if the handler didn't provide one.</summary>
    public string Text { get; init; } = "";
}
