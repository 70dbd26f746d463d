// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Jobs;

namespace Swarm.Samples.Playground;

/// <summary>A shell script that a user submitted.</summary>
internal sealed record Script(string Code)
{
    public const int MaxOutputBytes = 64 * 1024;
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    // A request can omit the code.
    public string Code { get; } = Code ?? "";
}

/// <summary>Runs each script in a new container.</summary>
internal sealed class ScriptRunner(SwarmClient swarm, RunBuilder container) : IJobHandler<Script>
{
    // If the job is retried, even on another host, it attaches to the same run instead of starting a second one.
    public Task HandleAsync(Script job, JobAttempt attempt, CancellationToken cancellationToken) =>
        RunOnceAsync(attempt.UniqueKey, job, cancellationToken);

    public Task<RunResult> RunOnceAsync(string id, Script script, CancellationToken cancellationToken) =>
        swarm.RunAsync(
            container.Command("sh", "/main.sh").File("/main.sh", script.Code).Timeout(Script.Timeout).MaxOutput(Script.MaxOutputBytes),
            new RunOptions { Id = id },
            cancellationToken
        );
}
