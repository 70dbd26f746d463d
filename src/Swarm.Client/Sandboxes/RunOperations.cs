// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Starts runs without waiting for them, and finds them again by ID. Thread-safe.</summary>
public class RunOperations
{
    private readonly SwarmClient _client;
    private readonly SandboxOperations _sandboxes;

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected RunOperations()
        : this(new SwarmClient(TestDoubles.Invoker)) { }

    internal RunOperations(SwarmClient client)
    {
        _client = client;
        _sandboxes = client.Sandboxes;
    }

    /// <summary>Starts a run at most once, and returns as soon as it no longer depends on this process.</summary>
    /// <param name="run">What to run. If it has files or input, this call waits until a node has received them.</param>
    /// <param name="id">From 1 to 256 characters. All calls with the same ID share one run. Default: a new ID.</param>
    /// <param name="cancellationToken">Cancels the call. The run may still start.</param>
    /// <returns>The run. If it can't start, its result says why.</returns>
    /// <exception cref="SwarmException">
    /// The spec is invalid, the ID was used with a different spec (AlreadyExists), or its result has expired (FailedPrecondition).
    /// </exception>
    public virtual async Task<RunHandle> StartAsync(RunBuilder run, string? id = null, CancellationToken cancellationToken = default)
    {
        SandboxSession session = await CreateAsync(run, id ?? IIdGenerator.Default.NewId(), isChosen: id is not null, cancellationToken);
        try
        {
            if (run.HasInput)
            {
                await session.StartAsync(run.Inputs, progress: null, cancellationToken);
            }
        }
        catch (SandboxStoppedException)
        {
            // The result has the reason.
        }

        return new RunHandle(_client, session);
    }

    /// <summary>Gets a run that any host has started.</summary>
    /// <param name="id">The exact ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">There is no such run, or its result has expired (NotFound).</exception>
    public virtual async Task<RunHandle> GetAsync(string id, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(id);
        return await _sandboxes.FindSessionAsync(id, cancellationToken) is { Info.IsRun: true } session
            ? new RunHandle(_client, session)
            : throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"run '{id}' does not exist. It may have been removed, or its result has expired"
            );
    }

    internal Task<RunResult> RunAsync(RunBuilder run, RunOptions options, CancellationToken cancellationToken) =>
        _sandboxes.RejectIfOverloaded() is { } overloaded
            ? Task.FromException<RunResult>(overloaded)
            : SandboxTelemetry.MeasureAsync(SandboxTelemetry.Run, _sandboxes.Time, span =>
                RunCoreAsync(run, options, span, cancellationToken)
            );

    private async Task<RunResult> RunCoreAsync(RunBuilder run, RunOptions options, Activity? span, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(run);
        ArgumentNullException.ThrowIfNull(options);
        FileCollector.Check(options, run.CollectedPaths);
        SandboxSession session = await CreateAsync(run, options.Id, isChosen: options.Id is not null, cancellationToken);
        span?.SetTag(SandboxTelemetry.TaskIdTag, session.Info.TaskId);
        try
        {
            return await new RunHandle(_client, session).WaitAsync(
                run.Inputs,
                run.CollectedPaths,
                options,
                deliver: true,
                cancellationToken
            );
        }
        finally
        {
            if (options.Id is null)
            {
                await session.BestEffortAsync(session.RemoveAsync);
            }
        }
    }

    private async Task<SandboxSession> CreateAsync(RunBuilder run, string? id, bool isChosen, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(run);
        SandboxSpec spec = await _sandboxes.ResolveAsync(run.Build(hasId: id is not null), cancellationToken);
        if (id is not null)
        {
            ArgumentException.ThrowIfNullOrEmpty(id);
            spec.InputHash = await run.Inputs.HashAsync(cancellationToken);
        }

        // Only the response identifies a run without an ID. A run with one must start even if its caller detaches at once.
        var request = new CreateSandboxRequest
        {
            Id = id ?? "",
            Spec = spec,
            JobResourceId = isChosen ? RunOwner.ResourceId ?? "" : "",
        };
        return await _sandboxes.CreateAnywayAsync(request, cancellationToken);
    }
}
