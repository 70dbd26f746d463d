// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>What a job that has succeeded gives to the callers that wait for it. Immutable.</summary>
public sealed class JobResult
{
    internal static readonly JobResult Empty = new();

    /// <summary>Gets the text of <see cref="JobAttempt.SetResultText"/>. Empty if the handler has set none.</summary>
    public string Text { get; init; } = "";
}
