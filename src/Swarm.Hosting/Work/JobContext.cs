// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>One attempt of the run of a job. A class that was added with <c>AddJob</c> can request it in its constructor. Immutable.</summary>
/// <param name="name">The name of the job.</param>
/// <param name="argument">The argument of the run.</param>
/// <param name="fencingToken">The fencing token of the attempt.</param>
public sealed class JobContext(string name, string argument, long fencingToken)
{
    /// <summary>Gets the name of the job.</summary>
    public string Name { get; } = name;

    /// <summary>Gets the text that the caller passed to <see cref="Client.JobOperations.RunAsync"/>. Empty for other runs.</summary>
    public string Argument { get; } = argument;

    /// <summary>
    /// Gets the fencing token. Each new run has a higher token, on any node. So does each retry or
    /// replacement within a run. The tokens have gaps, because they contain the time. The page <c>docs/background-work.md</c> shows the SQL.
    /// </summary>
    public long FencingToken { get; } = fencingToken;
}
