// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Client;

/// <summary>Creates, finds and removes sandboxes and warm pools. IDs are case-sensitive and always match exactly. Thread-safe.</summary>
public class SandboxOperations
{
    private const string Unsupported = "the leader does not support runs or sandboxes";

    private const string CreateMethod = "/swarm.ext.v1.Sandboxes/CreateSandbox";

    private readonly ApiCalls _calls;
    private readonly SwarmClient _client;
    private int _created;

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected SandboxOperations()
        : this(TestDoubles.Calls, new SwarmClient(TestDoubles.Invoker)) { }

    internal SandboxOperations(ApiCalls calls, SwarmClient client)
    {
        _calls = calls;
        _client = client;
    }

    /// <summary>Gets or creates the sandbox with the specified ID, and waits until it is ready.</summary>
    /// <param name="id">From 1 to 256 characters, without control characters.</param>
    /// <param name="sandbox">What to run. An existing sandbox keeps its own labels and lifetime.</param>
    /// <param name="cancellationToken">Cancels the wait. The sandbox remains until it expires.</param>
    /// <returns>The ready sandbox.</returns>
    /// <exception cref="SandboxStoppedException">
    /// The sandbox exited, was lost or failed to start. After a failed start, the next call tries again.
    /// </exception>
    /// <exception cref="SwarmException">The spec is invalid, or the ID is in use with a different spec (AlreadyExists).</exception>
    public virtual async Task<Sandbox> GetOrCreateAsync(string id, SandboxBuilder sandbox, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        SandboxSpec spec = await BuildAsync(sandbox, isRun: false, cancellationToken);
        spec.InputHash = await sandbox.Inputs.HashAsync(cancellationToken);
        return await OpenAsync(new CreateSandboxRequest { Id = id, Spec = spec }, sandbox.Inputs, cancellationToken);
    }

    /// <summary>
    /// Gets the sandbox with the specified ID, claiming it from a warm pool if necessary. An empty pool causes a cold start.
    /// </summary>
    /// <param name="pool">The pool's name.</param>
    /// <param name="id">From 1 to 256 characters, without control characters.</param>
    /// <param name="cancellationToken">Cancels the wait. The sandbox remains until it expires.</param>
    /// <returns>The ready sandbox, which no other ID has used.</returns>
    /// <exception cref="SandboxStoppedException">
    /// The sandbox exited, was lost or failed to start. After a failed start, the next call tries again.
    /// </exception>
    /// <exception cref="SwarmException">There is no such pool (NotFound), or the ID is in use elsewhere (AlreadyExists).</exception>
    public virtual Task<Sandbox> ClaimAsync(string pool, string id, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return OpenAsync(new CreateSandboxRequest { Id = id, Pool = pool }, SandboxInput.None, cancellationToken);
    }

    /// <summary>Finds a sandbox or a run in any state. This does not count as activity.</summary>
    /// <param name="id">The exact ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The sandbox, or null if there is none.</returns>
    public virtual async Task<Sandbox?> FindAsync(string id, CancellationToken cancellationToken = default)
    {
        try
        {
            var request = new GetSandboxRequest { Sandbox = new() { Id = id } };
            return ToHandle(await CallAsync(_calls.Sandboxes.GetSandboxAsync(request, cancellationToken: cancellationToken)));
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            return null;
        }
    }

    /// <summary>Lists sandboxes in any state, except for unclaimed pool instances. This does not count as activity.</summary>
    /// <param name="options">The filters. Default: all sandboxes, and no runs.</param>
    /// <param name="cancellationToken">Stops the listing.</param>
    /// <returns>The sandboxes, in no particular order.</returns>
    public virtual async IAsyncEnumerable<Sandbox> ListAsync(
        SandboxListOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        options ??= new SandboxListOptions();
        string token = "";
        do
        {
            var request = new ListSandboxesRequest
            {
                Labels = { options.Labels },
                IncludeRuns = options.IncludeRuns,
                PageToken = token,
            };
            ListSandboxesResponse page = await CallAsync(
                _calls.Sandboxes.ListSandboxesAsync(request, cancellationToken: cancellationToken)
            );
            foreach (SandboxInfo info in page.Sandboxes)
            {
                yield return ToHandle(info);
            }

            token = page.NextPageToken;
        } while (token.Length > 0);
    }

    /// <summary>Kills a sandbox or a run, deletes its files and frees its ID.</summary>
    /// <param name="id">The exact ID.</param>
    /// <param name="cancellationToken">Cancels the call. The removal may still be committed.</param>
    /// <returns>Whether the sandbox or run existed. The node cleans up in the background.</returns>
    public virtual async Task<bool> RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        (await CallAsync(_calls.Sandboxes.RemoveSandboxAsync(new() { Id = id }, cancellationToken: cancellationToken))).Existed;

    /// <summary>Creates or updates a warm pool, which fills in the background. Claimed sandboxes are never affected.</summary>
    /// <param name="name">From 1 to 256 characters, without control characters.</param>
    /// <param name="sandbox">What each instance runs. It cannot have input files.</param>
    /// <param name="size">How many unclaimed instances to keep, from 0 to 10,000.</param>
    /// <param name="cancellationToken">Cancels the call. The change may still be committed.</param>
    /// <returns>The pool's status.</returns>
    public virtual async Task<SandboxPoolInfo> SetPoolAsync(
        string name,
        SandboxBuilder sandbox,
        int size,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfNegative(size);
        var request = new SetSandboxPoolRequest
        {
            Name = name,
            Spec = await BuildAsync(sandbox, isRun: false, cancellationToken),
            Size = (uint)size,
        };
        return await CallAsync(_calls.Sandboxes.SetPoolAsync(request, cancellationToken: cancellationToken));
    }

    /// <summary>Lists the warm pools, with their ready instances and any startup problem.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The pools, by name.</returns>
    public virtual async Task<IReadOnlyList<SandboxPoolInfo>> ListPoolsAsync(CancellationToken cancellationToken = default) =>
        (await CallAsync(_calls.Sandboxes.ListPoolsAsync(new(), cancellationToken: cancellationToken))).Pools;

    /// <summary>Removes a warm pool and its unclaimed instances.</summary>
    /// <param name="name">The pool's name.</param>
    /// <param name="cancellationToken">Cancels the call. The removal may still be committed.</param>
    /// <returns>Whether the pool existed.</returns>
    public virtual async Task<bool> RemovePoolAsync(string name, CancellationToken cancellationToken = default) =>
        (await CallAsync(_calls.Sandboxes.RemovePoolAsync(new() { Name = name }, cancellationToken: cancellationToken))).Existed;

    internal Task<RunResult> RunAsync(SandboxBuilder run, RunOptions options, CancellationToken cancellationToken) =>
        _calls.RejectIfOverloaded(CreateMethod) is { } overloaded
            ? Task.FromException<RunResult>(overloaded)
            : SandboxTelemetry.MeasureAsync(SandboxTelemetry.Run, _calls.Time, span => RunCoreAsync(run, options, span, cancellationToken));

    private async Task<RunResult> RunCoreAsync(SandboxBuilder run, RunOptions options, Activity? span, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfNegative(options.MaxCollectedBytes);
        SandboxSpec spec = await BuildAsync(run, isRun: true, cancellationToken);
        if (options.OutputDirectory is not null)
        {
            FileCollector.CheckLocalNames(run.CollectedPaths);
        }

        if (options.Id is not null)
        {
            ArgumentException.ThrowIfNullOrEmpty(options.Id);
            spec.InputHash = await run.Inputs.HashAsync(cancellationToken);
        }

        SandboxSession session = await (
            options.Id is null
                ? CreateWithoutIdAsync(spec, cancellationToken)
                : CreateAsync(new CreateSandboxRequest { Id = options.Id, Spec = spec }, cancellationToken)
        );
        span?.SetTag(SandboxTelemetry.TaskIdTag, session.Info.TaskId);
        try
        {
            // The result must not expire while this caller is still reading it.
            TimeSpan period = spec.Lifetime.ToTimeSpan() / 3;
            await using ITimer renewal = _calls.Time.CreateTimer(
                state => _ = session.BestEffortAsync(token => session.RenewAsync(spec.Lifetime, token)),
                null,
                period,
                period
            );
            return await AttachAsync(session, run, options, cancellationToken);
        }
        finally
        {
            if (options.Id is null)
            {
                await session.BestEffortAsync(session.RemoveAsync);
            }
        }
    }

    private static Task<T> CallAsync<T>(Grpc.Core.AsyncUnaryCall<T> call) => ApiCalls.CallAsync(call, Unsupported);

    private async Task<RunResult> AttachAsync(
        SandboxSession session,
        SandboxBuilder run,
        RunOptions options,
        CancellationToken cancellationToken
    )
    {
        string taskId = session.Info.TaskId;
        var output = new OutputReader(_calls, taskId, commandId: "", options.StandardOutput, options.StandardError);
        FileCollector? files = null;
        try
        {
            await session.StartAsync(run.Inputs, options.Progress, cancellationToken);
            await session.OnNodeAsync(() => output.ReadAsync(cancellationToken), cancellationToken);

            // The node only knows that it was told to stop the task. The managers know why.
            if (output.ToResult().Outcome == RunOutcome.Canceled)
            {
                await session.WaitForExitAsync(cancellationToken);
                session.ThrowIfGone();
                if (session.Info.Exit is { Outcome: TaskExit.Types.Outcome.Canceled } exit)
                {
                    output.SetMessage(exit.Message);
                }
            }

            if (output.HasStarted)
            {
                await session.OnNodeAsync(CollectAsync, cancellationToken);
            }
        }
        catch (SandboxStoppedException e)
        {
            output.Interrupt(e.Outcome, e.Message);
        }

        return output.ToResult(files);

        async Task CollectAsync()
        {
            files = new FileCollector(options);
            foreach (string path in run.CollectedPaths)
            {
                await files.CollectAsync(path, _client.Tasks.ReadFilesAsync(taskId, path, cancellationToken), cancellationToken);
            }
        }
    }

    private Task<Sandbox> OpenAsync(CreateSandboxRequest request, SandboxInput input, CancellationToken cancellationToken) =>
        SandboxTelemetry.MeasureAsync(request.Spec is null ? SandboxTelemetry.Claim : SandboxTelemetry.Create, _calls.Time, span =>
            OpenCoreAsync(request, input, span, cancellationToken)
        );

    private async Task<Sandbox> OpenCoreAsync(
        CreateSandboxRequest request,
        SandboxInput input,
        Activity? span,
        CancellationToken cancellationToken
    )
    {
        SandboxSession session = await CreateAsync(request, cancellationToken);
        span?.SetTag(SandboxTelemetry.TaskIdTag, session.Info.TaskId);
        try
        {
            if (input.Sources.Count > 0)
            {
                await session.StartAsync(input, progress: null, cancellationToken);
            }

            await session.WaitUntilReadyAsync(cancellationToken);
            return new Sandbox(_client, session);
        }
        catch (SandboxStoppedException e) when (e.Outcome == RunOutcome.FailedToStart)
        {
            // The sandbox was never used, so it is safe to remove. Freeing its ID lets the caller retry after a temporary capacity
            // shortage.
            await session.BestEffortAsync(session.RemoveAsync);
            throw;
        }
    }

    // Only the response identifies the run, so wait briefly for it after cancellation. Otherwise the run could not be removed.
    private async Task<SandboxSession> CreateWithoutIdAsync(SandboxSpec spec, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var delayed = new CancellationTokenSource(Timeout.InfiniteTimeSpan, _calls.Time);
        using CancellationTokenRegistration registration = cancellationToken.Register(() =>
            delayed.CancelAfter(SandboxSession.BestEffortTimeout)
        );
        return await CreateAsync(new CreateSandboxRequest { Spec = spec }, delayed.Token);
    }

    private async Task<SandboxSession> CreateAsync(CreateSandboxRequest request, CancellationToken cancellationToken)
    {
        while (true)
        {
            int created = Volatile.Read(ref _created);
            long started = _calls.Time.GetTimestamp();
            try
            {
                SandboxInfo info = await CallAsync(_calls.Sandboxes.CreateSandboxAsync(request, cancellationToken: cancellationToken));
                Interlocked.Increment(ref _created);
                return new SandboxSession(_calls, info);
            }
            catch (SwarmException e) when (e.Reason == LoadShedding.Reason)
            {
                // A large batch of runs can take minutes to start, so keep waiting for as long as it makes progress.
                bool hasWaited = _calls.Time.GetElapsedTime(started) >= CallRetry.MaxWait / 2;
                if (!hasWaited || created == Volatile.Read(ref _created))
                {
                    throw;
                }
            }
        }
    }

    private async Task<SandboxSpec> BuildAsync(SandboxBuilder sandbox, bool isRun, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(sandbox);
        SandboxSpec spec = sandbox.Build(isRun);
        spec.Task = (await new ReferenceResolver(_calls).ResolveAsync(new ServiceSpec { Task = spec.Task }, cancellationToken)).Task;
        return spec;
    }

    private Sandbox ToHandle(SandboxInfo info) => new(_client, new SandboxSession(_calls, info));
}
